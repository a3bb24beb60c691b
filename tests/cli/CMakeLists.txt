# The command line as a user meets it.
function(glocal_cli_test name label)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label} TIMEOUT 300 SKIP_RETURN_CODE 77
    ENVIRONMENT "GLOCAL=$<TARGET_FILE:glocal>;FIGURE3=${CMAKE_SOURCE_DIR}/configs/figure3.yaml;SCHEMA=${CMAKE_SOURCE_DIR}/configs/cluster.schema.json;LISP_SAMPLES=$<TARGET_FILE:lisp_samples>;LISP_CAPTURES=${CMAKE_SOURCE_DIR}/dataplane/lisp/testing/captures")
endfunction()

glocal_cli_test(lisp_query_test netns lisp_query_test.py)

add_test(NAME cli_real_machines
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/real_machines_test.py $<TARGET_FILE:glocal> $<TARGET_FILE:glocald>)
set_tests_properties(cli_real_machines PROPERTIES LABELS system TIMEOUT 200)
