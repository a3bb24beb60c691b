glocal_library(glocal_switch
  SOURCES
    edge_switch.cpp edge_switch_burst.cpp edge_switch_checks.cpp edge_switch_commands.cpp edge_switch_errors.cpp edge_switch_flows.cpp edge_switch_fragments.cpp edge_switch_output.cpp edge_switch_probe.cpp
    edge_switch_simple.cpp edge_switch_upkeep.cpp
    eid_editor.cpp eid_file.cpp eid_table.cpp flow_file.cpp flow_program.cpp flow_table.cpp lcore_channel.cpp lcore_group.cpp lcore_share.cpp neighbour_table.cpp path_program.cpp port_table.cpp
    probe_frame.cpp rss.cpp tracer.cpp tunnel_table.cpp vlan_ports.cpp
  LINKS glocal_exact_match glocal_classify glocal_overlay glocal_wire glocal_base)

glocal_library(glocal_switch_testing
  SOURCES testing/bench.cpp
  LINKS glocal_switch glocal_wire_testing)

glocal_test(switch_test
  THREADS "[threads]"
  SOURCES
    edge_switch_burst_test.cpp edge_switch_checks_test.cpp edge_switch_dormant_test.cpp edge_switch_errors_test.cpp edge_switch_fragments_test.cpp edge_switch_life_test.cpp edge_switch_moves_test.cpp edge_switch_three_tuple_test.cpp edge_switch_policing_test.cpp edge_switch_rewrite_test.cpp edge_switch_test.cpp eid_file_test.cpp eid_table_test.cpp edge_switch_probe_test.cpp edge_switch_trace_test.cpp figure3_test.cpp
    edge_switch_neighbours_test.cpp edge_switch_pass_test.cpp edge_switch_upkeep_test.cpp flow_program_test.cpp
    hash_index_test.cpp name_index_test.cpp
    hold_buffer_test.cpp lcore_channel_test.cpp lcore_share_test.cpp rss_test.cpp vlan_ports_test.cpp wake_moderation_test.cpp warm_restart_test.cpp
    edge_switch_chance_test.cpp
  LINKS glocal_switch_testing)

# A run is a whole switch: 4 ms where every access is checked.
glocal_fuzzer(edge_switch_fuzz SOURCES edge_switch_fuzz.cpp LINKS glocal_switch_testing SANITIZED_RUNS 4000)
glocal_fuzzer(eid_file_fuzz SOURCES eid_file_fuzz.cpp LINKS glocal_switch SANITIZED_RUNS 2000)
# A run is a whole flow file, read and written.
glocal_fuzzer(flow_file_fuzz SOURCES flow_file_fuzz.cpp LINKS glocal_switch SANITIZED_RUNS 2000)
