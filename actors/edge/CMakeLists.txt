glocal_library(glocal_service_rules SOURCES service_rules.cpp LINKS glocal_classify glocal_model)

glocal_library(glocal_actors_edge
  SOURCES all_hands.cpp chain_chooser.cpp driver_calls.cpp edge_controller.cpp edge_view.cpp eid_view.cpp flow_eraser.cpp flow_memory.cpp instance_mover.cpp link_prober.cpp link_targets.cpp near_instances.cpp outdated_rows.cpp path_accounts.cpp path_keeper.cpp path_steering.cpp path_stock.cpp path_tags.cpp relocation.cpp rule_compiler.cpp scale_requests.cpp scaler.cpp seen_hands.cpp service_module.cpp
          service_module_chains.cpp service_module_provisional.cpp service_module_trace.cpp switch_agent.cpp switch_agent_eids.cpp switch_agent_paths.cpp switch_agent_services.cpp switch_agent_tags.cpp switch_agent_trace.cpp trace_book.cpp trace_steps.cpp vnf_host.cpp vnf_monitor.cpp xtr_actor.cpp
  LINKS glocal_map_server glocal_model glocal_policy glocal_service_rules glocal_store glocal_switch glocal_runtime glocal_actors_store)
target_precompile_headers(glocal_actors_edge REUSE_FROM glocal_caf_pch)

glocal_test(actors_edge_test
  SOURCES chain_chooser_test.cpp chain_paths_test.cpp edge_view_test.cpp eid_view_test.cpp flow_memory_test.cpp instance_health_test.cpp link_targets_test.cpp path_accounts_test.cpp path_steering_test.cpp path_stock_test.cpp path_tags_test.cpp relocation_test.cpp scaler_test.cpp talkers_test.cpp trace_book_test.cpp service_rules_test.cpp
  LINKS glocal_actors_edge)
glocal_test(edge_actors_test
  SOURCES driver_calls_test.cpp edge_actors_test.cpp edge_eids_test.cpp edge_restart_test.cpp edge_rows_test.cpp edge_life_test.cpp edge_links_test.cpp edge_policy_test.cpp edge_rewriting_test.cpp edge_trace_test.cpp edge_xtr_test.cpp rule_compiler_test.cpp vnf_monitor_test.cpp edge_races_test.cpp edge_thin_link_test.cpp
  LINKS glocal_actors_edge glocal_actors_mano)
target_precompile_headers(edge_actors_test REUSE_FROM glocal_caf_pch)
