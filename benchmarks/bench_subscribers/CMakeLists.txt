# No test fails for a time: this shows that each step is carried out.
add_test(NAME bench_subscribers COMMAND Python3::Interpreter -m benchmarks.bench_subscribers.bench_subscribers
         --members 10000 --seconds 0.5 --output ${CMAKE_CURRENT_BINARY_DIR} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
add_test(NAME bench_records COMMAND Python3::Interpreter -m benchmarks.bench_subscribers.bench_records --records 10000
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
glocal_cluster_tests(bench_subscribers)
glocal_cluster_tests(bench_records)
set_tests_properties(bench_subscribers bench_records PROPERTIES ENVIRONMENT "GLOCAL_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
add_test(NAME bench_accounting COMMAND Python3::Interpreter -m benchmarks.bench_subscribers.bench_accounting --sessions 500
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
glocal_cluster_tests(bench_accounting)
set_tests_properties(bench_accounting PROPERTIES ENVIRONMENT "GLOCAL_BUILD=${CMAKE_BINARY_DIR};PYTHONDONTWRITEBYTECODE=1")
