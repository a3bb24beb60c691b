# A network function of ours, as a process. It is built beside glocald, where a node looks for it.
add_executable(glocal-ddos-filter ddos_filter/ddos_filter.cpp)
target_link_libraries(glocal-ddos-filter PRIVATE glocal_dpdk glocal_functions CLI11::CLI11 glocal_flags)
set_target_properties(glocal-ddos-filter PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tools)
glocal_install(glocal-ddos-filter)

glocal_test(ddos_filter_test FOLDERS ddos_filter LINKS glocal_capture glocal_dpdk glocal_drivers glocal_wire_testing)
target_compile_definitions(ddos_filter_test PRIVATE DDOS_FILTER="$<TARGET_FILE:glocal-ddos-filter>")
add_dependencies(ddos_filter_test glocal-ddos-filter)
