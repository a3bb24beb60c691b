# Rules of the whole tree (tests of single folders lie in them).
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME layer_check COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/layer_check/layer_check.py ${CMAKE_SOURCE_DIR})
add_test(NAME layer_check_self_test
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/layer_check/layer_check.py --self-test)
set_tests_properties(layer_check layer_check_self_test PROPERTIES LABELS unit TIMEOUT 60)

add_subdirectory(edges)
add_subdirectory(etcd)
add_subdirectory(flow_file)
add_subdirectory(system)
add_subdirectory(transport)
add_subdirectory(sim)
add_subdirectory(store)
