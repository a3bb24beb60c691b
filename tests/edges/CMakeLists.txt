# Whole edges, switches and actors, with their store and MANO in virtual time, and mishaps drawn by a seed.
glocal_test(edges_test SECONDS 15
  SOURCES drawn_cluster.cpp edges_test.cpp mishaps.cpp network_changes_test.cpp simulated_cluster.cpp story.cpp traffic.cpp
  LINKS glocal_edge_node glocal_actors_mano glocal_actors_store glocal_switch glocal_wire_testing)
if(GLOCAL_SANITIZE) # a seed takes ten times as long
  target_compile_definitions(edges_test PRIVATE GLOCAL_SEEDS=2)
else()
  target_compile_definitions(edges_test PRIVATE GLOCAL_SEEDS=8)
endif()
