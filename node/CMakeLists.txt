# Child processes: the one place that spawns them.
glocal_library(glocal_process COLD SOURCES process.cpp tied_process.cpp etcd_program.cpp LINKS glocal_base)
glocal_test(process_test SOURCES process_test.cpp LINKS glocal_process)

add_subdirectory(config)
add_subdirectory(answers)

# Whether subscribers are served, from what the nodes say.
glocal_folder(glocal_health health COLD LINKS glocal_config glocal_schema nlohmann_json::nlohmann_json)
glocal_test(health_test FOLDERS health LINKS glocal_health)

# What nodes prove themselves with: certificates, tokens.
glocal_library(glocal_credentials COLD SOURCES credentials.cpp LINKS glocal_config glocal_tls)
glocal_test(credentials_test SOURCES credentials_test.cpp LINKS glocal_credentials)

# Services and VNF classes of a running cluster: what a file changes, and how a descriptor reads.
glocal_folder(glocal_catalogue catalogue CAF COLD LINKS glocal_config glocal_drivers glocal_actors_catalogue glocal_actors_edge_shared nlohmann_json::nlohmann_json)
glocal_test(catalogue_test FOLDERS catalogue LINKS glocal_catalogue)

# An edge's session with its OpenFlow switch.
glocal_library(glocal_ovs_bridge COLD SOURCES openflow/ovs_bridge.cpp LINKS glocal_config glocal_process)
glocal_library(glocal_switch_link
  SOURCES openflow/switch_connection.cpp openflow/switch_link.cpp
  LINKS glocal_openflow glocal_ovs_bridge glocal_tcp glocal_tls)

add_subdirectory(drivers)

# An edge's routing daemons.
glocal_folder(glocal_router router COLD LINKS glocal_vnf_drivers)
glocal_test(router_test FOLDERS router LINKS glocal_router glocal_wire_testing)
glocal_fuzzer(router_fuzz SOURCES router/router_fuzz.cpp LINKS glocal_router glocal_wire_testing)

add_subdirectory(roles)

# An edge's copies of the sets.
glocal_folder(glocal_sets sets LINKS glocal_config glocal_stored_sets glocal_actors_edge_shared)
glocal_test(sets_test CAF THREADS "[threads]" FOLDERS sets ../actors/subscribers ../actors/radius LINKS glocal_sets glocal_radius)

# What glocal, glocald and glocal-injector share of faults.
glocal_folder(glocal_faults faults COLD LINKS glocal_plans glocal_process)

# Connections of the HTTP API, at both ends; and its server.
glocal_library(glocal_api_socket COLD SOURCES http/api_socket.cpp LINKS glocal_config glocal_tls)
glocal_library(glocal_http
  SOURCES http/api_access.cpp http/bounded_server.cpp http/declared_body.cpp http/event_streams.cpp http/http_api.cpp
  LINKS glocal_api_socket glocal_credentials nlohmann_json::nlohmann_json PkgConfig::HTTPLIB)

glocal_folder(glocal_telemetry telemetry CAF COLD LINKS glocal_config glocal_dpdk glocal_actors_edge nlohmann_json::nlohmann_json)
glocal_folder(glocal_flow_listing flows COLD LINKS glocal_http glocal_model glocal_store_api)
glocal_test(flow_listing_test FOLDERS flows LINKS glocal_flow_listing)
# A write to the store over HTTP is parsed here.
glocal_library(glocal_store_requests SOURCES api/position_token.cpp api/store_requests.cpp LINKS glocal_http glocal_model glocal_store)
glocal_folder(glocal_api api EXCEPT "position_token|store_requests" CAF COLD LINKS glocal_store_requests glocal_faults glocal_flow_listing glocal_health glocal_telemetry glocal_http glocal_catalogue glocal_edge_node glocal_sets glocal_radius glocal_router glocal_actors_lisp)
glocal_fuzzer(store_requests_fuzz SOURCES api/store_requests_fuzz.cpp LINKS glocal_api)

add_subdirectory(daemon)

# Captures through an edge, offline.
glocal_folder(glocal_replay replay CAF COLD LINKS glocal_edge_node glocal_capture)
glocal_test(replay_test FOLDERS replay LINKS glocal_replay glocal_wire_testing)

# Clusters on one machine.
glocal_folder(glocal_launcher launcher COLD LINKS glocal_api_socket glocal_config glocal_credentials glocal_drivers glocal_faults glocal_openflow glocal_router glocal_tc_offload PkgConfig::HTTPLIB)
glocal_test(launcher_test FOLDERS launcher LINKS glocal_launcher)

# Backups of the store as directories.
glocal_folder(glocal_backup backup COLD LINKS glocal_base glocal_sets nlohmann_json::nlohmann_json)
glocal_test(backup_test FOLDERS backup LINKS glocal_backup glocal_process)
