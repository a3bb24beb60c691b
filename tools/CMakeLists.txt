# What is shown, apart from where it comes from.
glocal_library(glocal_views
  SOURCES actor_rows.cpp actors_view.cpp event_reader.cpp glocal_cells.cpp glocal_table.cpp store_health.cpp trace_text.cpp trace_view.cpp traffic_view.cpp
  LINKS glocal_classify glocal_policy nlohmann_json::nlohmann_json simdjson::simdjson)
glocal_test(views_test SOURCES actors_view_test.cpp event_reader_test.cpp store_health_test.cpp trace_view_test.cpp traffic_view_test.cpp LINKS glocal_views)
glocal_library(glocal_lisp_views
  SOURCES lisp_json.cpp lisp_packets.cpp lisp_query.cpp
  LINKS glocal_views glocal_capture glocal_lisp glocal_overlay nlohmann_json::nlohmann_json)
glocal_test(lisp_views_test SOURCES lisp_packets_test.cpp lisp_query_test.cpp LINKS glocal_lisp_views glocal_lisp_testing glocal_wire_testing)
glocal_fuzzer(lisp_packets_fuzz SOURCES lisp_packets_fuzz.cpp LINKS glocal_lisp_views glocal_lisp_testing)

glocal_library(glocal_replay_view SOURCES replay_view.cpp LINKS glocal_replay glocal_views)

add_executable(glocal
  glocal.cpp glocal_actor_trace.cpp glocal_actors.cpp glocal_answers.cpp glocal_backup.cpp glocal_catalogue.cpp glocal_catalogue_commands.cpp glocal_certs.cpp glocal_cluster.cpp glocal_doctor.cpp
  glocal_flows.cpp glocal_lisp_decode.cpp glocal_lisp_query.cpp glocal_lisp_show.cpp glocal_replay.cpp glocal_show.cpp glocal_store.cpp
  glocal_store_commands.cpp glocal_store_placement.cpp glocal_store_status.cpp glocal_trace.cpp glocal_traffic.cpp)
target_link_libraries(glocal PRIVATE glocal_backup glocal_catalogue glocal_credentials glocal_launcher glocal_lisp_views glocal_replay_view glocal_views CLI11::CLI11
  nlohmann_json::nlohmann_json glocal_flags)
target_compile_definitions(glocal PRIVATE GLOCAL_VERSION="${PROJECT_VERSION}")

# Starts a failed node again.
glocal_library(glocal_keeper SOURCES keeper.cpp)
glocal_test(keeper_test SOURCES keeper_test.cpp LINKS glocal_keeper)

add_executable(glocald glocald.cpp)
target_link_libraries(glocald PRIVATE glocal_daemon glocal_keeper glocal_process CLI11::CLI11 glocal_flags)
target_compile_definitions(glocald PRIVATE GLOCAL_VERSION="${PROJECT_VERSION}")

# A network function of ours, as a process.
add_executable(glocal-ddos-filter ddos_filter.cpp)
target_link_libraries(glocal-ddos-filter PRIVATE glocal_dpdk glocal_functions CLI11::CLI11 glocal_flags)
glocal_test(ddos_filter_test SOURCES ddos_filter_test.cpp LINKS glocal_capture glocal_dpdk glocal_drivers glocal_wire_testing)
target_compile_definitions(ddos_filter_test PRIVATE DDOS_FILTER="$<TARGET_FILE:glocal-ddos-filter>")
add_dependencies(ddos_filter_test glocal-ddos-filter)

# What a real machine needs, besides the libraries' packages. The unit expects the prefix /usr.
install(TARGETS glocal glocald glocal-ddos-filter)
install(FILES ${CMAKE_SOURCE_DIR}/configs/glocald@.service DESTINATION lib/systemd/system)
install(FILES ${CMAKE_SOURCE_DIR}/configs/cluster.schema.json DESTINATION share/glocal)
