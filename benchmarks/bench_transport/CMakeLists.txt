set(CAPNPC_SRC_PREFIX ${CMAKE_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${CMAKE_BINARY_DIR}/generated)
capnp_generate_cpp(rpc_sources rpc_headers rpc_echo.capnp)
add_library(bench_rpc_schema STATIC ${rpc_sources})
target_include_directories(bench_rpc_schema SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR})
target_link_libraries(bench_rpc_schema PUBLIC glocal_schema CapnProto::capnp-rpc)

add_executable(bench_transport bench_transport.cpp transport_basp.cpp transport_capnp_rpc.cpp transport_glocal.cpp)
target_link_libraries(bench_transport PRIVATE glocal_runtime glocal_child_process bench_rpc_schema CAF::io CLI11::CLI11
                                              nlohmann_json::nlohmann_json glocal_flags)
# Of Cap'n Proto's generated servers.
set_source_files_properties(transport_capnp_rpc.cpp PROPERTIES COMPILE_OPTIONS -Wno-non-virtual-dtor)
target_precompile_headers(bench_transport REUSE_FROM glocal_caf_pch)

add_test(NAME bench_transport_smoke
         COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/smoke_test.py $<TARGET_FILE:bench_transport>)
set_tests_properties(bench_transport_smoke PROPERTIES LABELS bench TIMEOUT 120)
