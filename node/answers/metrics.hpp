#pragma once
// The families of GET /metrics. node/telemetry/metrics.cpp gives most of them their samples. After a change, renew
// docs/metric-families.md with: scripts/build release update_references
//
// Names follow https://prometheus.io/docs/practices/naming: base units, `_total` on counters, all under `glocal_`.

#include <string_view>

namespace glocal::api {

struct metric_family {
  std::string_view name, type;
  /// Their names, with spaces between them, in the order in which a sample gives their values. Without `node` and `le`.
  std::string_view labels;
  std::string_view help;
  /// What only the manual says, in Markdown.
  std::string_view note{};
};

inline constexpr struct metric_family_table {
  static constexpr std::string_view counter = "counter", gauge = "gauge", summary = "summary", histogram = "histogram";

  metric_family cluster_health{
      "glocal_cluster_health", gauge, "state", "1 for the state that the cluster is in, as this MANO node sees it.",
      "See [health](console.md#health). A MANO node asks all others at each scrape, for up to 1.5 s."};
  metric_family node_info{"glocal_node_info", gauge, "version roles", "Always 1; the labels say what runs here."};
  metric_family node_uptime_seconds{"glocal_node_uptime_seconds", gauge, "",
                                    "Seconds since the node's process started."};
  metric_family node_access_denied{
      "glocal_node_access_denied_total", counter, "kind",
      "Requests that this node refused for a token, or for the roles of the node that sent them.",
      "See [roles](security.md#roles-of-nodes)."};
  metric_family node_certificate_expiry_timestamp_seconds{
      "glocal_node_certificate_expiry_timestamp_seconds", gauge, "",
      "When the node's certificate or its authority expires; from then on no new connection is made."};

  metric_family edge_port_link_up{"glocal_edge_port_link_up", gauge, "port kind",
                                  "1 while a port on a card or an OpenFlow switch has a link."};
  metric_family edge_port_receive_packets{"glocal_edge_port_receive_packets_total", counter, "port kind",
                                          "Packets received by a port."};
  metric_family edge_port_receive_bytes{"glocal_edge_port_receive_bytes_total", counter, "port kind",
                                        "Bytes received by a port."};
  metric_family edge_port_transmit_packets{"glocal_edge_port_transmit_packets_total", counter, "port kind",
                                           "Packets sent by a port."};
  metric_family edge_port_transmit_bytes{"glocal_edge_port_transmit_bytes_total", counter, "port kind",
                                         "Bytes sent by a port."};
  metric_family edge_drops{"glocal_edge_drops_total", counter, "reason", "Packets dropped, by reason."};
  metric_family edge_exact_match_hits{"glocal_edge_exact_match_hits_total", counter, "",
                                      "Packets that matched an entry of the flow table."};
  metric_family edge_exact_match_misses{"glocal_edge_exact_match_misses_total", counter, "",
                                        "Packets that matched no entry of the flow table."};
  metric_family edge_offloaded_packets{"glocal_edge_offloaded_packets_total", counter, "",
                                       "Packets that the kernel or the OpenFlow switch forwarded."};
  metric_family edge_bypassed_bytes{"glocal_edge_bypassed_bytes_total", counter, "functions",
                                    "IP bytes that this edge led past some or all functions of their chain.",
                                    "`functions` is `all` or `some`; see [bypass](bypass.md)."};
  metric_family edge_offload_entries{"glocal_edge_offload_entries", gauge, "",
                                     "Entries of flows in the kernel or the OpenFlow switch."};
  metric_family edge_switch_connected{"glocal_edge_switch_connected", gauge, "",
                                      "1 while the session with the OpenFlow switch is open."};
  metric_family edge_switch_changes{"glocal_edge_switch_changes_total", counter, "",
                                    "Changes of its tables that were sent to the switch."};
  metric_family edge_classifier_lookups{"glocal_edge_classifier_lookups_total", counter, "",
                                        "Packets looked up in the classifier."};
  metric_family edge_icmp_errors_sent{"glocal_edge_icmp_errors_sent_total", counter, "",
                                      "ICMP errors sent, such as packet too big and time exceeded."};
  metric_family edge_fragments_made{"glocal_edge_fragments_made_total", counter, "",
                                    "Extra fragments made of IPv4 packets that exceeded the MTU."};
  metric_family edge_packet_ins{"glocal_edge_packet_ins_total", counter, "",
                                "First packets handed to a service module."};
  metric_family edge_events_lost{"glocal_edge_events_lost_total", counter, "",
                                 "Switch events lost because the ring to the switch agent was full."};
  metric_family edge_packets_held{"glocal_edge_packets_held", gauge, "", "Packets that wait for a decision."};
  metric_family edge_packets_held_peak{"glocal_edge_packets_held_peak", gauge, "",
                                       "The most packets that ever waited for a decision at once."};
  metric_family edge_flows{"glocal_edge_flows", gauge, "", "Flows in the exact-match table."};
  metric_family edge_flows_dormant{"glocal_edge_flows_dormant", gauge, "",
                                   "Idle established TCP connections, which are evicted when the flow table is full."};
  metric_family edge_flows_capacity{"glocal_edge_flows_capacity", gauge, "",
                                    "Flows the exact-match table has room for."};
  metric_family edge_flows_installed{"glocal_edge_flows_installed_total", counter, "", "Flows installed."};
  metric_family edge_flows_resteered{"glocal_edge_flows_resteered_total", counter, "",
                                     "Flows programmed again because their path changed."};
  metric_family edge_flows_restored{"glocal_edge_flows_restored_total", counter, "", "Flows restored after a restart."};
  metric_family edge_flows_forgotten{"glocal_edge_flows_forgotten_total", counter, "",
                                     "Flows that could not be restored after a restart."};
  metric_family edge_flows_removed{"glocal_edge_flows_removed_total", counter, "reason",
                                   "Flows removed from the flow table, by reason.",
                                   "The reasons are idle, closed, evicted, commanded and hard."};
  metric_family edge_commands_refused{
      "glocal_edge_commands_refused_total", counter, "",
      "Commands that the switch refused, such as for a port or path that does not exist."};
  metric_family edge_traces_begun{"glocal_edge_traces_begun_total", counter, "", "Packet traces started at this edge."};
  metric_family edge_trace_records_lost{"glocal_edge_trace_records_lost_total", counter, "",
                                        "Trace records lost because their ring was full."};
  metric_family edge_trace_ids_refused{
      "glocal_edge_trace_ids_refused_total", counter, "",
      "Packets traced by other edges that this edge did not trace, because of its rate limit."};
  metric_family edge_setup_latency_seconds{"glocal_edge_setup_latency_seconds", summary, "quantile",
                                           "Time from a flow's first packet until its entries are in the flow table."};
  metric_family edge_first_packet_delay_seconds{
      "glocal_edge_first_packet_delay_seconds", summary, "quantile",
      "Time from the arrival of a flow's first packet until it is forwarded."};
  metric_family edge_setup_duration_seconds{"glocal_edge_setup_duration_seconds", histogram, "",
                                            "Time from a flow's first packet until its entries are in the flow table."};
  metric_family edge_first_packet_duration_seconds{
      "glocal_edge_first_packet_duration_seconds", histogram, "",
      "Time from the arrival of a flow's first packet until it is forwarded."};
  metric_family edge_flow_records_dropped{
      "glocal_edge_flow_records_dropped_total", counter, "",
      "Flow records that reached no collector because the ring to the switch agent was full."};
  metric_family edge_lost_by_store{"glocal_edge_lost_by_store", gauge, "",
                                   "Services and sets that the store has lost, and this edge keeps.",
                                   "See [lost state](store.md#when-the-store-has-lost-state)."};
  metric_family flow_records_sent{"glocal_flow_records_sent_total", counter, "collector",
                                  "IPFIX records sent to a collector."};
  metric_family flow_records_lost{
      "glocal_flow_records_lost_total", counter, "collector",
      "Those of them that could not leave, or that the collector's machine or a router refused."};

  metric_family path_packets{"glocal_path_packets_total", counter, "service path chain direction",
                             "Packets that entered a path at this edge. Summed over all nodes, each counts once."};
  metric_family path_bytes{"glocal_path_bytes_total", counter, "service path chain direction",
                           "IP bytes that entered a path at this edge."};
  metric_family path_flows{"glocal_path_flows", gauge, "service path chain", "Flows on a path that were decided here."};
  metric_family path_flows_total{"glocal_path_flows_total", counter, "service path chain",
                                 "Flows decided here for a path, or moved to it."};
  metric_family path_folded{"glocal_path_folded_total", counter, "",
                            "Paths counted under (other), because the edge has no more per-path counters."};

  metric_family service_packet_ins{"glocal_service_packet_ins_total", counter, "service",
                                   "First packets of flows that reached the service module."};
  metric_family service_decided{"glocal_service_decided_total", counter, "service",
                                "Flows whose chain was decided here."};
  metric_family service_adopted{"glocal_service_adopted_total", counter, "service",
                                "Flows that another edge had decided."};
  metric_family service_cached{"glocal_service_cached_total", counter, "service",
                               "Flows answered from the service module's cache."};
  metric_family service_provisional{"glocal_service_provisional_total", counter, "service",
                                    "Flows decided while the store did not answer."};
  metric_family service_script_failures{"glocal_service_script_failures_total", counter, "service",
                                        "Flows that least-loaded decided because the service's script failed."};
  metric_family service_yielded{"glocal_service_yielded_total", counter, "service",
                                "Flows that moved to the path of another edge's decision, published first."};
  metric_family service_unpublished_flows{"glocal_service_unpublished_flows", gauge, "service",
                                          "Flows that are programmed and still to be published."};
  metric_family service_flows{"glocal_service_flows", gauge, "service", "Flows in the service module's cache."};
  metric_family service_refused{"glocal_service_refused_total", counter, "service reason",
                                "Flows that got no chain, by reason.",
                                "The reasons are no_candidate, store_failures and no_mano."};

  metric_family vnf_instance_flows{"glocal_vnf_instance_flows", gauge, "vnf class", "Flows that cross an instance."};
  metric_family vnf_instance_packets{"glocal_vnf_instance_packets_total", counter, "vnf class",
                                     "Packets that left an instance."};
  metric_family vnf_instance_bytes{"glocal_vnf_instance_bytes_total", counter, "vnf class",
                                   "Bytes that left an instance."};
  metric_family vnf_instance_healthy{"glocal_vnf_instance_healthy", gauge, "vnf class",
                                     "1 while the instance is healthy, else 0."};
  metric_family vnf_conntrack_events_lost{
      "glocal_vnf_conntrack_events_lost_total", counter, "",
      "Events of the instances' conntrack that the edge missed; short connections then lack their original.",
      "See [translations](functions.md#translations)."};
  metric_family nat_groups{"glocal_nat_groups", gauge, "vnf class", "Groups of public addresses that the class has."};
  metric_family nat_groups_needed{
      "glocal_nat_groups_needed", gauge, "class",
      "Groups of public addresses of a class that a service names, also while it has no instance."};
  metric_family nat_groups_owned{"glocal_nat_groups_owned", gauge, "vnf class",
                                 "Groups whose ports this instance gives out."};
  metric_family nat_pool_blocks{"glocal_nat_pool_blocks", gauge, "vnf class",
                                "Port blocks that the class's pool has room for.", "See [CGNAT](nat.md#blocks)."};
  metric_family nat_pool_blocks_assigned{"glocal_nat_pool_blocks_assigned", gauge, "vnf class",
                                         "Those of them that a subscriber's address has."};
  metric_family nat_blocks_used{"glocal_nat_blocks_used", gauge, "vnf class",
                                "Port blocks that have mappings at this instance."};
  metric_family nat_subscribers_near_limit{"glocal_nat_subscribers_near_limit", gauge, "vnf class",
                                           "Subscribers that use 80 % of their block or more."};
  metric_family nat_exhaustions{
      "glocal_nat_exhaustions_total", counter, "vnf class",
      "Times that a subscriber found no port; at most one in 10 s for each subscriber and protocol."};
  metric_family nat_ports_used{"glocal_nat_ports_used", gauge, "vnf class protocol",
                               "Public ports that are mapped at this instance."};
  metric_family sessions{"glocal_sessions", gauge, "", "Sessions that the instances of this edge hold.",
                         "See [sessions](sessions.md#limits)."};
  metric_family sessions_waiting{"glocal_sessions_waiting", gauge, "",
                                 "Changes of sessions that the store does not have yet."};
  metric_family sessions_restored{"glocal_sessions_restored_total", counter, "",
                                  "Sessions that instances here took over."};
  metric_family sessions_lost{"glocal_sessions_lost_total", counter, "",
                              "Sessions that instances here could not take over."};
  metric_family sessions_store_failures{"glocal_sessions_store_failures_total", counter, "",
                                        "Reads and writes of sessions that the store did not answer."};

  metric_family store_operations{"glocal_store_operations_total", counter, "kind",
                                 "Operations this store node carried out, by kind.",
                                 "The kinds are get, put, put_if_absent, compare_and_set, erase and scan."};
  metric_family store_conflicts{"glocal_store_conflicts_total", counter, "",
                                "Conditional writes whose condition failed."};
  metric_family store_leases_expired{"glocal_store_leases_expired_total", counter, "",
                                     "Leases that expired because they were not renewed."};
  metric_family store_slots{"glocal_store_slots", gauge, "", "Slots of which this node is the primary."};
  metric_family store_copies{"glocal_store_copies", gauge, "", "Copies of each slot in the cluster."};
  metric_family store_keys{"glocal_store_keys", gauge, "", "Keys in the slots of which this node is the primary."};
  metric_family store_watchers{"glocal_store_watchers", gauge, "", "Watch streams this node serves."};
  metric_family store_leases{"glocal_store_leases", gauge, "", "Leases this node knows."};
  metric_family store_disk_slow{"glocal_store_disk_slow", gauge, "",
                                "1 while this node's disk counts as slow, else 0."};
  metric_family store_shed{"glocal_store_shed_total", counter, "actor",
                           "Writes to a slot that were refused while a link to a member was full."};
  metric_family store_client_operations{"glocal_store_client_operations_total", counter, "",
                                        "Operations this node asked the store for."};
  metric_family store_client_retries{"glocal_store_client_retries_total", counter, "",
                                     "Requests to the store that were sent again."};
  metric_family store_client_shed{"glocal_store_client_shed_total", counter, "",
                                  "Operations refused because the queue to the store was full."};
  metric_family store_client_failures{"glocal_store_client_failures_total", counter, "",
                                      "Calls that ended with an error."};
  metric_family store_client_watch_events{"glocal_store_client_watch_events_total", counter, "",
                                          "Watch events received."};
  metric_family store_client_latency_seconds{"glocal_store_client_latency_seconds", summary, "quantile",
                                             "Time from a store call to its reply."};
  metric_family store_client_call_duration_seconds{"glocal_store_client_call_duration_seconds", histogram, "",
                                                   "Time from a store call to its reply."};
  metric_family store_cache_reads{
      "glocal_store_cache_reads_total", counter, "table outcome",
      "What the edge needed of its cache: hit, miss, or suspect (it was there, but no changes arrived)."};
  metric_family store_cache_live{"glocal_store_cache_live", gauge, "table",
                                 "1 while changes of the table arrive, else 0."};
  metric_family store_cache_entries{"glocal_store_cache_entries", gauge, "", "Entries the cache holds."};
  metric_family store_cache_bytes{"glocal_store_cache_bytes", gauge, "", "Bytes that the cache's entries take."};
  metric_family store_cache_evictions{"glocal_store_cache_evictions_total", counter, "",
                                      "Entries evicted from the cache."};
  metric_family store_cache_on_demand{"glocal_store_cache_on_demand", gauge, "",
                                      "1 while the edge pulls its state on demand, 0 while it holds all."};
  metric_family store_slot_revision{"glocal_store_slot_revision_total", counter, "slot", "Changes applied to a slot."};
  metric_family store_slot_keys{"glocal_store_slot_keys", gauge, "slot", "Entries of a slot."};
  metric_family store_slot_leases{"glocal_store_slot_leases", gauge, "slot",
                                  "Leases that a slot's keys are attached to."};
  metric_family store_slot_subscriptions{"glocal_store_slot_subscriptions", gauge, "slot", "Watches of a slot."};
  metric_family store_slot_operations{"glocal_store_slot_operations_total", counter, "slot kind",
                                      "Operations a slot has answered, by kind."};
  metric_family store_slot_operation_duration_seconds{
      "glocal_store_slot_operation_duration_seconds", histogram, "slot",
      "Time from an operation's arrival at the node to its reply; a write is durable by then."};
  metric_family store_log_sync_duration_seconds{"glocal_store_log_sync_duration_seconds", histogram, "",
                                                "Time of one group commit: a write to the log and its sync."};
  metric_family store_log_sync_pending_seconds{"glocal_store_log_sync_pending_seconds", gauge, "",
                                               "How long the log has been waiting for its disk or for RocksDB, or 0.",
                                               "It grows while the disk hangs."};

  metric_family radius_requests{"glocal_radius_requests_total", counter, "outcome",
                                "RADIUS accounting packets, by what became of them.",
                                "The outcomes are recorded, deferred (kept on the disk for the store), wrong_secret, "
                                "malformed and failed. It has "
                                "no label `node`."};
  metric_family radius_backlog{"glocal_radius_backlog_requests", gauge, "",
                               "RADIUS requests that are answered, and wait on the disk for the store."};
  metric_family lisp_received{"glocal_lisp_received_total", counter, "type",
                              "LISP control messages received, by type."};
  metric_family lisp_sent{"glocal_lisp_sent_total", counter, "type", "LISP control messages sent, by type."};
  metric_family lisp_registrations{"glocal_lisp_registrations_total", counter, "outcome", "Map-Registers, by outcome."};
  metric_family lisp_subscriptions{"glocal_lisp_subscriptions_total", counter, "outcome",
                                   "LISP subscriptions and publications, by outcome."};
  metric_family lisp_refused{"glocal_lisp_refused_total", counter, "reason",
                             "Messages, or parts of them, not served, by reason."};
  metric_family lisp_unsent{"glocal_lisp_unsent_total", counter, "", "LISP datagrams that could not be sent."};
  metric_family lisp_mappings{"glocal_lisp_mappings", gauge, "", "Entries of table mappings this node knows."};
  metric_family lisp_subscribers{"glocal_lisp_subscribers", gauge, "", "Subscriptions this node knows."};
  metric_family lisp_requesters{"glocal_lisp_requesters", gauge, "",
                                "Requesters that get a Solicit-Map-Request when a mapping changes."};
  metric_family lisp_unacknowledged{"glocal_lisp_unacknowledged", gauge, "", "Map-Notifies not acknowledged yet."};

  metric_family transport_peer_up{"glocal_transport_peer_up", gauge, "peer", "1 while the peer is connected, else 0."};
  metric_family transport_peer_encrypted{"glocal_transport_peer_encrypted", gauge, "peer",
                                         "1 while the connection with the peer is encrypted, else 0."};
  metric_family transport_connects{"glocal_transport_connects_total", counter, "peer",
                                   "Connections made with the peer."};
  metric_family transport_queued_bytes{"glocal_transport_queued_bytes", gauge, "peer",
                                       "Bytes queued for the peer and not yet taken by the kernel."};
  metric_family transport_under_way_bytes{"glocal_transport_under_way_bytes", gauge, "peer",
                                          "Bytes sent to the peer and not yet handled there."};
  metric_family transport_peer_suspicion{"glocal_transport_peer_suspicion", gauge, "peer",
                                         "How likely the peer is gone (phi accrual): wrong once in 10^N heartbeats.",
                                         "From 8 on, the peer is probably down."};
  metric_family transport_outstanding_requests{"glocal_transport_outstanding_requests", gauge, "peer",
                                               "Requests the peer has not answered."};
  metric_family transport_messages{"glocal_transport_messages_total", counter, "peer kind direction",
                                   "Messages exchanged with a peer."};
  metric_family transport_bytes{"glocal_transport_bytes_total", counter, "peer kind direction",
                                "Bytes of these messages, framing included."};
  metric_family transport_invalid_frames{"glocal_transport_invalid_frames_total", counter, "",
                                         "Connections closed because the peer sent an invalid frame."};
  metric_family transport_refusals{"glocal_transport_refusals_total", counter, "",
                                   "Handshakes refused, on either side."};
  metric_family transport_lost_casts{"glocal_transport_lost_casts_total", counter, "",
                                     "One-way messages lost because the peer was down or overloaded."};

  metric_family actors{"glocal_actors", gauge, "kind", "Running actors."};
  metric_family actor_messages_in{"glocal_actor_messages_in_total", counter, "kind",
                                  "Messages handled, by actors that have ended too."};
  metric_family actor_messages_out{"glocal_actor_messages_out_total", counter, "kind",
                                   "Messages sent to actors of this node while handling one."};
  metric_family actor_unhandled{"glocal_actor_unhandled_total", counter, "kind",
                                "Messages that no handler of the actor matched."};
  metric_family actor_mailbox_messages{"glocal_actor_mailbox_messages", gauge, "kind", "Messages in mailboxes."};
  metric_family actor_mailbox_peak_messages{"glocal_actor_mailbox_peak_messages", gauge, "kind",
                                            "The most one mailbox ever held."};
  metric_family actor_oldest_wait_seconds{"glocal_actor_oldest_wait_seconds", gauge, "kind",
                                          "The longest any message has waited, at least."};
  metric_family actor_handling_p99_seconds{"glocal_actor_handling_p99_seconds", gauge, "kind",
                                           "99th percentile of handling a message, of the slowest actor."};
  metric_family actor_handling_duration_seconds{"glocal_actor_handling_duration_seconds", histogram, "kind",
                                                "Time to handle a message; short ones are sampled."};
  metric_family actor_restarts{"glocal_actor_restarts_total", counter, "actor",
                               "Restarts by a supervisor, of actors that were ever restarted."};
  metric_family dead_letters_returned{"glocal_dead_letters_returned_total", counter, "from to kind",
                                      "Requests another node had no actor for."};
  metric_family dead_letters{"glocal_dead_letters_total", counter, "from to kind",
                             "Messages to actors that do not exist on this node."};
} metric_families;

} // namespace glocal::api
