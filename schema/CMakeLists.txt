# What crosses a node, one .capnp file per family; generated headers are included as "schema/NAME.capnp.h", and only by
# the adapter files (see tests/layer_check).
set(CAPNPC_SRC_PREFIX ${CMAKE_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${CMAKE_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR})
file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.capnp)
capnp_generate_cpp(schema_sources schema_headers ${schemas})
add_library(glocal_schema STATIC ${schema_sources})
target_include_directories(glocal_schema SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR})
target_link_libraries(glocal_schema PUBLIC CapnProto::capnp)
if(CapnProto_VERSION VERSION_LESS 0.10)
  target_include_directories(glocal_schema SYSTEM PUBLIC capnp_0_9)
endif()
