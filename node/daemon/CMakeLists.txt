# glocald's inside: the composition of a node and its HTTP API.
glocal_library(glocal_daemon
  SOURCES actor_trace.cpp api.cpp api_access.cpp bounded_server.cpp catalogue_api.cpp daemon.cpp data_directory.cpp event_streams.cpp exposition.cpp http_api.cpp instance_api.cpp
          kind_names.cpp lisp_api.cpp metrics.cpp packet_trace.cpp position_token.cpp start_checks.cpp status.cpp store_api.cpp store_caller.cpp store_report.cpp store_requests.cpp store_view.cpp store_watches.cpp traffic.cpp vnf_drivers.cpp
  LINKS glocal_catalogue glocal_edge_node glocal_actors_edge glocal_actors_lisp glocal_actors_mano glocal_actors_store glocal_api_socket glocal_config glocal_credentials glocal_dpdk glocal_drivers
        nlohmann_json::nlohmann_json PkgConfig::HTTPLIB)
target_compile_definitions(glocal_daemon PRIVATE GLOCAL_VERSION="${PROJECT_VERSION}")
target_precompile_headers(glocal_daemon REUSE_FROM glocal_caf_pch)

glocal_test(daemon_test
  SOURCES actor_trace_test.cpp event_streams_test.cpp http_api_test.cpp https_api_test.cpp metrics_test.cpp packet_trace_test.cpp
          store_caller_test.cpp store_requests_test.cpp
  LINKS glocal_daemon glocal_launcher)
target_precompile_headers(daemon_test REUSE_FROM glocal_caf_pch)
target_compile_definitions(daemon_test PRIVATE GLOCAL_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
# GCC 12 sees values as uninitialised that are not, inside <regex> and std::optional.
set_source_files_properties(metrics_test.cpp store_requests_test.cpp PROPERTIES COMPILE_OPTIONS -Wno-maybe-uninitialized)
glocal_fuzzer(store_requests_fuzz SOURCES store_requests_fuzz.cpp LINKS glocal_daemon)
