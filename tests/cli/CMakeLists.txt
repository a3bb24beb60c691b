# The command line as a user meets it.
function(glocal_cli_test name label)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label} TIMEOUT 300 SKIP_RETURN_CODE 77
    ENVIRONMENT "GLOCAL=$<TARGET_FILE:glocal>;FIGURE3=${CMAKE_SOURCE_DIR}/configs/figure3.yaml;SCHEMA=${CMAKE_SOURCE_DIR}/configs/cluster.schema.json;LISP_SAMPLES=$<TARGET_FILE:lisp_samples>;LISP_CAPTURES=${CMAKE_SOURCE_DIR}/dataplane/lisp/testing/captures")
endfunction()

glocal_cli_test(cli_cluster_test netns cluster_test.py)
# The same as an ordinary user, when it is root that tests.
glocal_cli_test(cli_cluster_user_test netns cluster_test.py --as-user)
# Other implementations: their decoder, their map server.
glocal_cli_test(lisp_query_test netns lisp_query_test.py)

add_test(NAME cli_lone_node COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/lone_node_test.py $<TARGET_FILE:glocald>)
add_test(NAME cli_catalogue
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/catalogue_test.py $<TARGET_FILE:glocal> $<TARGET_FILE:glocald>)
add_test(NAME cli_real_machines
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/real_machines_test.py $<TARGET_FILE:glocal> $<TARGET_FILE:glocald>)
add_test(NAME cli_secured_etcd
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/secured_etcd_test.py $<TARGET_FILE:glocal> $<TARGET_FILE:glocald>)
set_tests_properties(cli_catalogue cli_lone_node cli_real_machines cli_secured_etcd PROPERTIES LABELS system TIMEOUT 200)
