# glocald inside: composition and HTTP API.
add_subdirectory(daemon)

# Cluster files as values.
glocal_library(glocal_config
  SOURCES config.cpp config_catalogue.cpp config_catalogue_check.cpp config_check.cpp config_lisp.cpp config_load.cpp config_policy.cpp config_report.cpp config_store.cpp
          yaml_reader.cpp yaml_tree.cpp
  LINKS glocal_base glocal_model glocal_policy yaml-cpp)
glocal_test(config_test SOURCES config_api_test.cpp config_attachment_test.cpp config_chain_test.cpp config_lisp_test.cpp config_class_test.cpp config_policy_test.cpp config_store_test.cpp config_test.cpp LINKS glocal_config)
target_compile_definitions(config_test PRIVATE GLOCAL_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
glocal_fuzzer(config_fuzz SOURCES config_fuzz.cpp LINKS glocal_config)

# Services and VNF classes of a running cluster: what a file changes, and how a descriptor reads.
glocal_library(glocal_catalogue
  SOURCES catalogue/catalogue.cpp catalogue/descriptor_text.cpp catalogue/rule_trial.cpp
  LINKS glocal_config glocal_model glocal_service_rules glocal_store nlohmann_json::nlohmann_json)
glocal_test(catalogue_test SOURCES catalogue/catalogue_test.cpp LINKS glocal_catalogue)

# What nodes prove themselves with: certificates, tokens.
glocal_library(glocal_credentials SOURCES credentials.cpp LINKS glocal_config glocal_tls)
glocal_test(credentials_test SOURCES credentials_test.cpp LINKS glocal_credentials)

# Connections of the HTTP API, at both ends.
glocal_library(glocal_api_socket SOURCES api_socket.cpp LINKS glocal_config glocal_tls)

# An edge as its cluster file wants it, and what its packets did in JSON: for running nodes and for replays.
glocal_library(glocal_edge_node
  SOURCES edge_actors.cpp edge_ports.cpp mano_node.cpp trace_json.cpp
  LINKS glocal_actors_edge glocal_actors_mano glocal_config nlohmann_json::nlohmann_json)
target_precompile_headers(glocal_edge_node REUSE_FROM glocal_caf_pch)
glocal_test(edge_ports_test SOURCES edge_ports_test.cpp LINKS glocal_edge_node)

# Captures through an edge, offline.
glocal_library(glocal_replay
  SOURCES replay/edge_replay.cpp
  LINKS glocal_edge_node glocal_actors_mano glocal_actors_store glocal_capture glocal_switch)
target_precompile_headers(glocal_replay REUSE_FROM glocal_caf_pch)
glocal_test(replay_test SOURCES replay/edge_replay_test.cpp LINKS glocal_replay glocal_wire_testing)
target_compile_definitions(replay_test PRIVATE GLOCAL_SOURCE_DIR="${CMAKE_SOURCE_DIR}")

# Child processes: the one place that spawns them, and a program that starts itself anew.
glocal_library(glocal_process SOURCES process.cpp process_heap.cpp LINKS glocal_base)
glocal_test(process_test SOURCES process_test.cpp LINKS glocal_process)

# VNF instances.
glocal_library(glocal_drivers SOURCES drivers/memif_driver.cpp drivers/netns_driver.cpp LINKS glocal_process nlohmann_json::nlohmann_json)
glocal_test(netns_driver_test LABEL netns SOURCES drivers/netns_driver_test.cpp LINKS glocal_drivers)

# Clusters on one machine.
glocal_library(glocal_launcher
  SOURCES launcher/cluster_state.cpp launcher/launcher.cpp launcher/local_etcd.cpp launcher/node_address.cpp
          launcher/node_client.cpp launcher/sandbox.cpp launcher/topology.cpp
  LINKS glocal_api_socket glocal_config glocal_credentials glocal_drivers PkgConfig::HTTPLIB)
glocal_test(launcher_test SOURCES launcher/launcher_test.cpp LINKS glocal_launcher)

# Backups of the store as directories.
glocal_library(glocal_backup SOURCES backup/backup_directory.cpp LINKS glocal_base nlohmann_json::nlohmann_json)
glocal_test(backup_test SOURCES backup/backup_directory_test.cpp LINKS glocal_backup glocal_process)
