find_path(XXHASH_INCLUDE_DIR xxhash.h REQUIRED)
glocal_library(glocal_base
  SOURCES base64.cpp duration.cpp os/conntrack_sizes.cpp os/cpu_set.cpp os/directories.cpp os/net_device.cpp os/processors.cpp escape.cpp hash.cpp interned.cpp log.cpp memory.cpp net.cpp os/realtime_threads.cpp os/secret_file.cpp os/shared_turn.cpp os/socket_buffer.cpp os/state_file.cpp sha256.cpp os/thread.cpp os/thread_watch.cpp cluster_clock.cpp events.cpp
          fields/fields.cpp fields/json.cpp os/datagram_address.cpp written_number.cpp time_zone.cpp
  LINKS nlohmann_json::nlohmann_json OpenSSL::Crypto spdlog::spdlog Threads::Threads)

glocal_test(base_test
  THREADS "*"
  SOURCES base64_test.cpp duration_test.cpp os/cpu_set_test.cpp hash_parts_test.cpp hash_places_test.cpp histogram_test.cpp interned_test.cpp log_test.cpp memory_test.cpp net_test.cpp program_output_test.cpp sha256_test.cpp spsc_ring_test.cpp
          os/processors_test.cpp os/realtime_test.cpp os/shared_turn_test.cpp os/socket_buffer_test.cpp os/state_file_test.cpp os/thread_test.cpp os/thread_watch_test.cpp cluster_clock_test.cpp
  FOLDERS fields
  LINKS glocal_base)
glocal_fuzzer(json_fuzz SOURCES fields/json_fuzz.cpp LINKS glocal_base)
