// Generated from node/answers; do not edit. Renew it with: scripts/build release update_references

export interface ClusterPicture {
  name: string;
  allows_changes: boolean;
  allows_faults: boolean;
  period_ms: number;
  events_added: number;
  health: HealthVerdict;
  store: StoreOverview;
  tolerance: FaultTolerance;
  nodes: PicturedNode[];
  tables: PicturedTables;
  paths: ListedPath[];
  traffic: ServiceTraffic[];
  faults: FaultRecord[];
  history: HistoryPoint[];
}

export interface TimelineEntry {
  time_us: number;
  kind: string;
  problem: boolean;
  text: string;
  nodes: string[];
  count: number;
  until_us?: number;
  away?: string[];
  events?: TimelineEntry[];
}

export interface FoundFlows {
  flows: ShownFlow[];
  whole: boolean;
  paths: ListedPath[];
}

export interface RelayedAnswer {
  node: string;
  body?: unknown;
  error?: string;
}

export interface ShownCommand {
  line: string;
}

export interface CommandResult {
  status: number;
  output?: unknown;
  text: string;
  errors: string;
}

export interface ActorList {
  actors: ActorDescription[];
}

export interface ClusterActorTrace {
  messages: NodeActorMessage[];
  dropped: number;
  limit_reached: string | null;
}

export interface InstanceLog {
  instance: string;
  node: string;
  log: string;
}

export interface DescriptorHistory {
  history: DescriptorHistoryEntry[];
}

export interface ShownDescriptor {
  version: number;
  versions: number[];
  descriptor?: unknown;
  yaml?: string;
}

export interface NatsAtEdge {
  instances: NatInstanceUse[];
}

export interface TracedPacket {
  trace: string;
  packet: string | null;
  tcp_flags: string | null;
  nodes: string[];
  outcome: PacketOutcome;
  took_us: number;
  steps: TraceStep[];
}

export interface AddressHolder {
  address: string;
  label: string;
  since_ms: number;
  until_ms: number | null;
}

export interface FoundMember {
  set: string;
  member: string;
  label: string;
  plan?: RatePlan;
  by_record?: boolean;
}

export interface MeteredSubscriber {
  label: string;
  tenant: number;
  addresses: string[];
  plan: RatePlan | null;
}

export interface SubscriberVolume {
  label: string;
  tenant: number;
  period: string;
  down_bytes: number;
  up_bytes: number;
}

export interface SubscriberHourList {
  usage: SubscriberHour[];
  time_zone: string;
}

export interface HealthVerdict {
  state: "healthy" | "degraded" | "unknown" | "failing";
  summary: string;
  concerns: HealthConcern[];
  nodes: Record<string, NodeCondition>;
  notes?: string[];
}

export interface StoreOverview {
  state: "unknown" | "unavailable" | "degraded" | "moving" | "healthy";
  summary: string;
  etcd?: string;
  etcd_full?: boolean;
  copies: number;
  unserved: number;
  short_of_copies: number;
  sharing_domain: number;
  moving: string[];
  to_move: number;
  evening: boolean;
  nodes: StoreNodeHealth[];
  slots: SlotHealth[];
}

export interface FaultTolerance {
  can_serve: boolean;
  failures: number | null;
  summary: string;
}

export interface PicturedNode {
  name: string;
  roles: string[];
  attachments: PicturedAttachment[];
  error?: string;
  status?: StatusWithoutPeers;
  rates?: EdgeRates;
  paths?: PathRate[];
}

export interface PicturedTables {
  error?: string;
  read_ms?: number;
  mano?: string;
  instances?: ListedInstance[];
  links?: LinkState[];
  edges?: ListedEdge[];
  services?: ListedService[];
  classes?: ListedClass[];
}

export interface ListedPath {
  id: string;
  service: string;
  tenant: number;
  instances: string[];
  version: number;
}

export interface ServiceTraffic {
  service: string;
  tenant: number | null;
  flows: number;
  flows_per_s: number;
  packets_per_s: number;
  bytes_per_s: number;
  latency_us: number | null;
  decision_p50_us: number;
  decision_p99_us: number;
}

export interface FaultRecord {
  id: string;
  node?: string;
  fault: unknown;
  what: string;
  by: string;
  state: "active" | "ended" | "healed" | "abandoned";
  began: number;
  until?: number;
  ended?: number;
  error?: string;
}

export interface HistoryPoint {
  time_ms: number;
  packets?: number;
  bytes?: number;
  new_flows?: number;
  drops?: number;
}

export interface ShownFlow {
  tuple: string;
  tenant: number;
  service: string;
  initiator: string;
  path: string;
  subscriber: string;
  version: number;
  translations?: FlowTranslation[];
  usage?: FlowCounts;
  bypass?: FlowBypass[];
  survives?: boolean;
  why_not?: string;
}

export interface ActorDescription {
  id: number;
  node: string;
  kind: string;
  name: string;
  parent?: number;
  parent_name?: string;
  mailbox?: number;
  mailbox_peak?: number;
  messages_in?: number;
  messages_out?: number;
  messages_in_per_s: number | null;
  messages_out_per_s: number | null;
  oldest_wait_s?: number;
  unhandled?: number;
  handling_p50_us?: number;
  handling_p99_us?: number;
  handling_max_us?: number;
  age_s: number;
  restarts?: number;
  last_error?: string;
  state_age_s?: number;
  stalled?: boolean;
  state_brief: string;
  state?: unknown;
  [key: string]: unknown;
}

export interface NodeActorMessage {
  node: string;
  time_us: number;
  actor: string;
  actor_kind: string;
  from: string;
  type: string;
  kind: string | null;
  bytes: number | null;
  handling_us: number;
  outcome: string;
}

export interface DescriptorHistoryEntry {
  version: number;
  action: string;
  time: string | null;
  by: string | null;
}

export interface NatInstanceUse {
  instance: string;
  class: string;
  ports: number;
  groups: number;
  owned_groups: number;
  blocks: number;
  assigned_blocks: number;
  used_blocks: number;
  used_ports: NatPortUse;
  exhaustions: number;
  subscribers_near_limit: number;
  near_limit: NearlyFullBlock[];
  subscriber?: NatPortUse;
}

export interface PacketOutcome {
  result: string;
  node: string;
  reason: string;
  function?: string;
}

export interface TraceStep {
  trace: string;
  at_ns?: number;
  node: string;
  who?: string;
  what: string;
  fields: Record<string, unknown>;
  config?: string;
  choices?: TracedChoice[];
  t_ns?: number;
}

export interface RatePlan {
  down_kbps: number;
  up_kbps: number;
}

export interface SubscriberHour {
  label: string;
  tenant: number;
  period: string;
  down_bytes: number;
  up_bytes: number;
  since_ms: number;
}

export interface HealthConcern {
  state: "healthy" | "degraded" | "unknown" | "failing";
  about: string;
  name: string;
  title: string;
  detail: string;
}

export interface NodeCondition {
  state: "healthy" | "degraded" | "unknown" | "failing";
  word: string;
}

export interface StoreNodeHealth {
  node: string;
  failure_domain: string;
  reachable: boolean;
  state: "no answer" | "failed" | "slow" | "moving" | "drained" | "serving";
  primaries: number;
  copies: number;
  replicas: number;
  keys: number;
  log_bytes: number;
  engine_waiting_bytes: number;
  engine_unflushed_bytes: number;
  watchers: number;
  disk: string;
  drained: boolean;
  reaches_etcd?: boolean;
}

export interface SlotHealth {
  slot: number;
  primary: string | null;
  epoch: number;
  committed: number;
  revision: number;
  keys: number;
  placed: string[];
  in_sync: string[];
  missing: Record<string, number>;
  lag: number;
  failures: Record<string, string>;
}

export interface PicturedAttachment {
  name: string;
  border: boolean;
}

export interface StatusWithoutPeers {
  node: string;
  ready: boolean;
  roles: string[];
  pid: number;
  uptime_s: number;
  version: string;
  stalled: StalledActor[];
  stuck_threads?: StalledActor[];
  clock_ahead_s?: Record<string, number>;
  damaged_files?: string[];
  version_problems?: string[];
  unusable_rates?: RadiusRateProblems;
  accounting_backlog?: RadiusBacklog;
  edge?: EdgeRoleStatus;
  store?: StoreRoleStatus;
  mano?: ManoRoleStatus;
  lisp?: LispRoleStatus;
}

export interface EdgeRates {
  packets: number;
  bytes: number;
  new_flows: number;
  drops: number;
  underlay_bytes: number;
  drops_by_reason: Record<string, number>;
}

export interface PathRate {
  service: string;
  path: string;
  chain: string;
  flows: number;
  bytes: number;
}

export interface ListedInstance {
  name: string;
  class: string;
  node: string;
  phase: "running" | "starting" | "draining" | "drained" | "replacing" | "ending";
  moves_to: string;
  leaves: string[];
  last_error: string;
  carries_sessions: boolean;
  made_for_scale: boolean;
  successor_of: string;
  gets_new_flows: boolean;
  outdated: boolean;
  namespace: string;
  rewrites?: boolean;
  waits_for_flows?: boolean;
  lacks_successor?: boolean;
  healthy?: boolean;
  problem?: string;
  flows?: number;
  packets?: number;
  rate_pps?: number;
}

export interface LinkState {
  from: string;
  to: string;
  delay_us: number;
  loss: number;
}

export interface ListedEdge {
  name: string;
  state: "serving" | "ordered" | "draining" | "drained";
  alternatives: string[];
  unshared_attachments: string[];
  instances: string[];
}

export interface ListedService {
  name: string;
  tenant: number;
  priority: number;
  chain?: unknown[];
  action?: string;
  policy: unknown;
  [key: string]: unknown;
  version: number;
  versions: number[];
}

export interface ListedClass {
  name: string;
  driver: string;
  stateful: boolean;
  scale?: ClassScale;
  nat?: unknown;
  [key: string]: unknown;
  version: number;
  versions: number[];
  instances: number;
}

export interface FlowTranslation {
  instance: string;
  tuple: string;
}

export interface FlowCounts {
  age_s: number;
  packets: number;
  bytes: number;
  reply_packets: number;
  reply_bytes: number;
}

export interface FlowBypass {
  instance: string;
  forward: boolean;
  replies: boolean;
}

export interface NatPortUse {
  tcp: number;
  udp: number;
  icmp: number;
}

export interface NearlyFullBlock {
  address: string;
  used_ports: NatPortUse;
}

export interface TracedChoice {
  class: string;
  version: number;
  age_s: number;
  suspect: boolean;
  candidates: WeighedCandidate[];
}

export interface StalledActor {
  name: string;
  for_s: number;
}

export interface RadiusRateProblems {
  sessions: number;
  examples: string[];
}

export interface RadiusBacklog {
  requests: number;
  age_s: number;
  store_problem: string;
  disk_problem: string;
  untold_edges: string[];
}

export interface EdgeRoleStatus {
  ready: boolean;
  flows: number;
  flows_dormant: number;
  flows_installed: number;
  flows_restored: number;
  flows_forgotten: number;
  packet_ins: number;
  icmp_errors_sent: number;
  exact_hits: number;
  exact_misses: number;
  classifier_lookups: number;
  offload: OffloadStatus;
  held: number;
  held_peak: number;
  drops: Record<string, number>;
  ports: PortStatus[];
  setup_p50_us: number;
  setup_p99_us: number;
  first_packet_p50_us: number;
  first_packet_p99_us: number;
  flow_capacity: number;
  missing_ports: number;
  paths_resolved: number;
  flows_looked_up: number;
  services: string[];
  lost_services: string[];
  services_refusing: string[];
  services_without_instances: string[];
  cache?: CacheStatus;
  lost_sets: string[];
  missing_sets: string[];
  out_of_meters: string[];
  failing_sets?: Record<string, string>;
  draining: boolean;
  cut_off: boolean;
  unusable: string[];
  silent_edges: string[];
  starting?: boolean;
  nat_groups: Record<string, number>;
  nat_groups_served: Record<string, number>;
  broken_ways: string[];
  narrow_ways: string[];
  decided: number;
  adopted: number;
  cached: number;
  refused: number;
  instances: HostedInstanceStatus[];
  lasting_drops?: string[];
  reloading_edges?: string[];
}

export interface StoreRoleStatus {
  ready: boolean;
  backend?: string;
  slots?: number;
  copies?: number;
  keys?: number;
  watchers?: number;
  operations?: StoreOperationCounts;
  register: RegisterStatus;
}

export interface ManoRoleStatus {
  ready: boolean;
  state: "standby" | "active" | "active, at work";
  active: string;
  services: number;
  instances: string;
  problems: Record<string, string>;
  starting: string[];
  outdated: string[];
  rotation_problem?: string;
}

export interface LispRoleStatus {
  ready: boolean;
  mappings: number;
  subscriptions: number;
  map_requests: number;
  map_registers: number;
}

export interface ClassScale {
  min: number;
  max: number;
  [key: string]: unknown;
}

export interface WeighedCandidate {
  instance: string;
  node: string;
  flows: number;
  own_choices: number;
  rate_pps: number;
  drawn: boolean;
  chosen: boolean;
  utilisation: number;
  delay_us: number;
  cost: number;
}

export interface OffloadStatus {
  on: boolean;
  whole_frames: boolean;
  entries: number;
  packets: number;
  problem?: string;
  switch?: OpenflowSwitchStatus;
}

export interface PortStatus {
  name: string;
  kind: string;
  rx_packets: number;
  rx_bytes: number;
  tx_packets: number;
  tx_bytes: number;
  link?: "down" | "up";
}

export interface CacheStatus {
  on_demand: boolean;
  resolver: string;
  entries: number;
  bytes: number;
  hits: number;
  misses: number;
  evictions: number;
}

export interface HostedInstanceStatus {
  name: string;
  class: string;
  healthy: boolean;
  problem: string;
  flows: number;
  packets: number;
  paths_without_tag: number;
  conntrack_entries: number;
  conntrack_max: number;
  conntrack_buckets: number;
  conntrack_drops: boolean;
  conntrack_evicts: boolean;
}

export interface StoreOperationCounts {
  gets: number;
  puts: number;
  puts_if_absent: number;
  compare_and_sets: number;
  erases: number;
  scans: number;
}

export interface RegisterStatus {
  what: string;
  answers: boolean;
  members?: string[];
  member_serves?: boolean;
  full?: boolean;
}

export interface OpenflowSwitchStatus {
  session: string;
  connected: boolean;
  overlay: boolean;
  datapath_id: string;
  waiting: number;
  sessions: number;
  changes: number;
}
