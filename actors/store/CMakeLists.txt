# The federated store's actors: clients, store nodes with their shards and disk, digests.
glocal_library(glocal_actors_store
  SOURCES actor_store.cpp client_batch.cpp client_watches.cpp digest_actor.cpp embedded_register.cpp engine_actor.cpp etcd_registers.cpp etcd_store_client.cpp
          group_gate.cpp log_actor.cpp placement_actor.cpp register_actor.cpp register_actor_generations.cpp row_reader.cpp
          shard_actor.cpp shard_actor_cold_rows.cpp shard_actor_generations.cpp shard_actor_records.cpp slot_meters.cpp store_cache.cpp store_client.cpp
          store_client_leases.cpp store_client_routes.cpp store_client_scans.cpp store_node.cpp store_node_disk.cpp store_node_leases.cpp
          store_node_slots.cpp store_node_watches.cpp watch_queue.cpp replica_outbox.cpp link_window.cpp shard_actor_admission.cpp
          store_client_admission.cpp
  LINKS glocal_model glocal_policy glocal_store glocal_store_etcd glocal_runtime)
target_precompile_headers(glocal_actors_store REUSE_FROM glocal_caf_pch)

glocal_test(actors_store_test
  SOURCES actor_store_test.cpp attempts_test.cpp digest_actor_test.cpp embedded_register_test.cpp engine_pace_test.cpp engine_rest_test.cpp
          group_gate_test.cpp placement_actor_test.cpp request_round_test.cpp store_cache_test.cpp store_faults_test.cpp store_large_test.cpp store_memory_test.cpp
          store_register_kinds_test.cpp store_register_test.cpp store_repeats_test.cpp store_resize_test.cpp store_slow_disk_test.cpp
          store_threads_test.cpp background_window_test.cpp watch_queue_test.cpp store_leases_test.cpp store_disk_stories_test.cpp
          store_power_stories_test.cpp log_actor_test.cpp store_bursts_test.cpp replica_outbox_test.cpp link_window_test.cpp store_thin_links_test.cpp
          client_window_test.cpp paced_calls_test.cpp
  LINKS glocal_actors_store)
target_precompile_headers(actors_store_test REUSE_FROM glocal_caf_pch)
