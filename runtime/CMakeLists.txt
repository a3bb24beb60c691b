# CAF, spdlog and the large standard headers, precompiled once for all above: `target_precompile_headers(X REUSE_FROM
# glocal_caf_pch)` in a target that links glocal_runtime. It saves some 10 s for each batch of files.
glocal_library(glocal_caf_pch
  SOURCES caf_pch.cpp
  LINKS glocal_base glocal_schema CAF::core)
target_precompile_headers(glocal_caf_pch PRIVATE <caf/all.hpp> <spdlog/spdlog.h> <filesystem> <fstream> <future> <random>)

# TLS as a filter on byte streams: no actors, so that the command line can use it without them.
glocal_library(glocal_tls
  SOURCES tls_authority.cpp tls_context.cpp tls_session.cpp
  LINKS glocal_base OpenSSL::SSL OpenSSL::Crypto)
glocal_alone(tls_session.cpp)
glocal_test(tls_test SOURCES tls_context_test.cpp tls_session_test.cpp LINKS glocal_tls)
glocal_fuzzer(tls_session_fuzz SOURCES tls_session_fuzz.cpp LINKS glocal_tls)

# What crosses threads in the transport and needs no actor: it runs under ThreadSanitizer, which Debian's CAF does not.
glocal_library(glocal_frames
  SOURCES frame.cpp outbox.cpp shared_counter.cpp suspicion.cpp
  LINKS glocal_base CAF::core)
glocal_test(frames_test
  THREADS "*"
  SOURCES flow_control_test.cpp outbox_test.cpp run_queue_test.cpp shared_counter_test.cpp
  LINKS glocal_frames)

glocal_library(glocal_runtime
  SOURCES after_sockets.cpp dead_letters.cpp directory.cpp envelope_codec.cpp errors.cpp in_memory_network.cpp
          observatory.cpp observed.cpp peer_link.cpp peer_link_receive.cpp router.cpp simulation.cpp sockets.cpp
          supervisor.cpp switchboard.cpp system.cpp tcp_connection.cpp tcp_network.cpp tcp_transport.cpp tls_filter.cpp
          tracer.cpp
  LINKS glocal_frames glocal_base glocal_schema glocal_tls CAF::core)
glocal_alone(in_memory_network.cpp)
target_precompile_headers(glocal_runtime REUSE_FROM glocal_caf_pch)

glocal_test(runtime_test
  SOURCES frame_test.cpp observed_test.cpp scheduler_test.cpp supervisor_test.cpp tcp_transport_test.cpp tls_transport_test.cpp
          tracer_test.cpp transport_faults_test.cpp transport_test.cpp tcp_connection_test.cpp
  LINKS glocal_runtime)
target_precompile_headers(runtime_test REUSE_FROM glocal_caf_pch)

glocal_fuzzer(frame_fuzz SOURCES frame_fuzz.cpp LINKS glocal_runtime)
glocal_fuzzer(peer_link_fuzz SOURCES peer_link_fuzz.cpp LINKS glocal_runtime)
