# The federated store without actors. RocksDB stays behind rocksdb_engine*, generated types behind *codec*.cpp.
glocal_library(glocal_store
  SOURCES checkpoint.cpp codec.cpp codec_parts.cpp engine.cpp erased_keys.cpp hash_ring.cpp incoming_snapshot.cpp
          lease_book.cpp lease_witness.cpp local_store.cpp log_disk.cpp log_entry.cpp memory_engine.cpp memory_register.cpp
          operation_list.cpp packed_command.cpp page_builder.cpp placement.cpp placement_codec.cpp read_ahead.cpp read_cache.cpp
          register_generation.cpp register_generation_codec.cpp replica.cpp
          replica_backup.cpp replica_catch_up.cpp replica_clients.cpp replica_codec.cpp replica_log.cpp replica_primary.cpp
          rocksdb_engine.cpp rocksdb_engine_env.cpp rocksdb_engine_file.cpp rocksdb_engine_keys.cpp
          rocksdb_engine_merges.cpp rocksdb_engine_rows.cpp row_index.cpp segment_log.cpp shared_entry.cpp shared_watches.cpp
          slot_recovery.cpp slot_state.cpp slot_table.cpp slot_table_leases.cpp slot_table_memory.cpp types.cpp watch_hub.cpp watch_merge.cpp
          direct_reader.cpp
  LINKS glocal_base glocal_schema RocksDB::rocksdb)

glocal_test(store_test
  SOURCES codec_test.cpp confirm_rounds_test.cpp due_heap_test.cpp engine_test.cpp few_test.cpp hash_ring_test.cpp
          lease_witness_test.cpp local_store_test.cpp memory_register_test.cpp
          merge_pace_test.cpp packed_command_test.cpp page_builder_test.cpp placement_test.cpp read_cache_test.cpp register_generation_test.cpp
          replica_catch_up_test.cpp replica_codec_test.cpp replica_test.cpp rocksdb_engine_keys_test.cpp rocksdb_engine_merges_test.cpp
          segment_log_test.cpp shared_watches_test.cpp slot_recovery_test.cpp slot_state_test.cpp slot_table_test.cpp watch_merge_test.cpp
          page_pace_test.cpp direct_reader_test.cpp rocksdb_engine_env_test.cpp rocksdb_engine_syncs_test.cpp
  LINKS glocal_store)
glocal_fuzzer(store_codec_fuzz SOURCES codec_fuzz.cpp LINKS glocal_store)
glocal_fuzzer(segment_log_fuzz SOURCES segment_log_fuzz.cpp LINKS glocal_store)

# What is in etcd: the configuration register, or the whole state. <curl/…> stays in etcd_client.cpp, JSON in *codec.cpp.
glocal_library(glocal_store_etcd
  SOURCES etcd/auth_codec.cpp etcd/etcd_client.cpp etcd/etcd_codec.cpp etcd/etcd_register.cpp etcd/etcd_store.cpp
          etcd/etcd_store_identity.cpp etcd/etcd_store_watches.cpp etcd/row_codec.cpp
  LINKS glocal_store CURL::libcurl nlohmann_json::nlohmann_json Threads::Threads)
glocal_test(store_etcd_test
  SOURCES etcd/auth_codec_test.cpp etcd/etcd_client_test.cpp etcd/etcd_codec_test.cpp etcd/row_codec_test.cpp
  LINKS glocal_store_etcd)
glocal_fuzzer(etcd_codec_fuzz SOURCES etcd/etcd_codec_fuzz.cpp LINKS glocal_store_etcd)
