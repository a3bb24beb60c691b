add_executable(lisp_load lisp_load.cpp)
target_link_libraries(lisp_load PRIVATE glocal_lisp CLI11::CLI11 nlohmann_json::nlohmann_json glocal_flags)
add_executable(lisp_push lisp_push.cpp)
target_link_libraries(lisp_push PRIVATE glocal_lisp_endpoint CLI11::CLI11 nlohmann_json::nlohmann_json glocal_flags)
# No test fails for a time: this shows that it runs.
add_test(NAME bench_lisp COMMAND /usr/bin/python3 -B -m benchmarks.bench_lisp.bench_lisp --json --seconds 0.2 --prefixes 1,100 --audience 20 --full-table 1000)
set_tests_properties(bench_lisp PROPERTIES LABELS bench TIMEOUT 120 SKIP_RETURN_CODE 77
  ENVIRONMENT GLOCAL_BUILD=${CMAKE_BINARY_DIR} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
