# VNF instances.
pkg_check_modules(MNL REQUIRED IMPORTED_TARGET GLOBAL libmnl)
glocal_library(glocal_drivers COLD
  SOURCES function_cgroups.cpp function_files.cpp function_sandbox.cpp large_rule_sets.cpp memif_driver.cpp
          named_namespace.cpp netns_driver.cpp network_editor.cpp
          container_launcher.cpp function_log.cpp function_variables.cpp image_architecture.cpp image_driver.cpp
          image_source.cpp image_store.cpp vm_launcher.cpp
  LINKS glocal_config glocal_process nlohmann_json::nlohmann_json PkgConfig::MNL)
glocal_test(images_test SOURCES function_log_test.cpp image_store_test.cpp LINKS glocal_drivers)
glocal_test(image_driver_test LABEL netns SOURCES image_driver_test.cpp GROUPS root LINKS glocal_drivers)
glocal_fuzzer(image_fuzz SOURCES image_fuzz.cpp LINKS glocal_drivers)
pkg_check_modules(NFTABLES REQUIRED IMPORTED_TARGET GLOBAL libnftables)
glocal_library(glocal_vnf_drivers
  SOURCES host_filter.cpp kernel_links.cpp mirror_wire.cpp static_driver.cpp switch_arms.cpp
          conntrack_editor.cpp conntrack_event.cpp conntrack_follower.cpp conntrack_reservations.cpp
          conntrack_gauge.cpp conntrack_timers.cpp nat_tags.cpp
          conntrack_endings.cpp conntrack_translations.cpp conntrack_watch.cpp instance_conntrack.cpp nat_books.cpp nat_function.cpp nat_ownership.cpp
          nat_rules.cpp nftables.cpp session_tracker.cpp translation_table.cpp translations_command.cpp vnf_drivers.cpp
  LINKS glocal_drivers glocal_config glocal_actors_edge_shared glocal_ovs_bridge PkgConfig::NFTABLES)
glocal_fuzzer(conntrack_event_fuzz SOURCES conntrack_event_fuzz.cpp LINKS glocal_vnf_drivers)
glocal_fuzzer(translations_command_fuzz SOURCES translations_command_fuzz.cpp LINKS glocal_vnf_drivers)
glocal_test(conntrack_test LABEL netns SOURCES conntrack_endings_test.cpp conntrack_translations_test.cpp nat_books_test.cpp nat_function_test.cpp
            session_tracker_test.cpp translation_table_test.cpp LINKS glocal_vnf_drivers)
glocal_test(netns_driver_test LABEL netns SOURCES function_network_test.cpp host_filter_test.cpp netns_driver_test.cpp
            vnf_drivers_test.cpp LINKS glocal_vnf_drivers glocal_wire_testing)
