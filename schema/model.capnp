@0xd1a5f6f0c3b84e21;
# Values of the global state's tables (docs/design.md) as they lie in the store and cross nodes.
# Fields are only ever added; their numbers never change meaning.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("glocal::schema");

struct IpAddress {
  # 4 or 16 bytes, network order.
  octets @0 :Data;
}

struct IpPrefix {
  address @0 :IpAddress;
  length @1 :UInt8;
}

struct FiveTuple {
  source @0 :IpAddress;
  destination @1 :IpAddress;
  sourcePort @2 :UInt16;
  destinationPort @3 :UInt16;
  protocol @4 :UInt8;
}

struct RuleMatch {
  # -1 in an optional number means "any".
  inPort @0 :Int32 = -1;
  vlan @1 :Int32 = -1;
  source @2 :IpPrefix;
  destination @3 :IpPrefix;
  protocol @4 :Int16 = -1;
  dscp @5 :Int16 = -1;
  sourcePortLow @6 :UInt16;
  sourcePortHigh @7 :UInt16 = 65535;
  destinationPortLow @8 :UInt16;
  destinationPortHigh @9 :UInt16 = 65535;
  tcpFlagsValue @10 :UInt8;
  tcpFlagsMask @11 :UInt8;
  icmpType @12 :Int16 = -1;
}

struct VnfClass {
  name @0 :Text;
  driver @1 :Text;
  stateful @2 :Bool;
  setup @3 :List(Text);
  capacity @4 :UInt32;
  health @5 :HealthCheck;
  # Absent: defaults.
  whenDown @6 :UInt8;
  command @7 :Text;
  ports @8 :List(StaticPort);
  # None, or in and out.
  scale @9 :Scale;
  # Absent: instances are those an operator names.
  cpuMillis @10 :UInt32;
  memoryMib @11 :UInt32;
  tenants @12 :List(UInt32);
  exportState @13 :Text;
  importState @14 :Text;
  rewrites @15 :Bool;
  drainTimeoutMs @16 :UInt32;
  statesWholeFrames @17 :Bool;
  wholeFrames @18 :Bool;
  mode @19 :UInt8;
  translations @20 :Text;
  startupTimeoutMs @21 :UInt32 = 300000;
  image @22 :Text;
  kernel @23 :Text;
  initrd @24 :Text;
  kernelArguments @25 :Text;
  arguments @26 :List(Text);
  environment @27 :List(NamedText);
  files @28 :List(NamedText);
  statesPerSubscriber @29 :Bool;
  perSubscriber @30 :Bool;
  hasSides @31 :Bool = true;
  statesSessions @32 :Bool;
  sessions @33 :Bool;
  nat @34 :NatPool;
  # Absent: it is no carrier-grade NAT.
  bypass @35 :UInt8;

  struct NamedText {
    name @0 :Text;
    text @1 :Text;
  }

  struct Scale {
    min @0 :UInt32;
    max @1 :UInt32;
    targetPercent @2 :UInt32;
  }

  struct StaticPort {
    interface @0 :Text;
    address @1 :IpAddress;
    length @2 :UInt8;
    peer @3 :IpAddress;
  }
}

struct HealthCheck {
  protocol @0 :UInt8 = 1;
  port @1 :UInt16 = 7;
  periodMs @2 :UInt32 = 100;
  failures @3 :UInt32 = 8;
}

struct VnfInstance {
  name @0 :Text;
  vnfClass @1 :Text;
  node @2 :Text;
  rloc @3 :IpAddress;
  capacity @4 :UInt32;
  phase @5 :UInt8;
  generation @6 :UInt32;
  nextNode @7 :Text;
  formerNodes @8 :List(Text);
  recipe @9 :UInt64;
  isScaled @10 :Bool;
  hasCapacityOfClass @11 :Bool;
  lastError @12 :Text;
  carriesSessions @13 :Bool;
  isSuccessor @14 :Bool;
  heir @15 :Text;
}

struct Service {
  name @0 :Text;
  tenant @1 :UInt32;
  priority @2 :UInt32;
  matches @3 :List(RuleMatch);
  chain @4 :List(Text);
  policy @5 :UInt8;
  onStoreLoss @6 :UInt8;
  policyParameters @7 :PolicyParameters;
  # Absent: defaults.
  affinity @8 :UInt8;
  branches @9 :List(ChainBranch);
  decide @10 :UInt8;
  sets @11 :List(MatchSets);
  inbound @12 :UInt8;
  action @13 :UInt8;
  allowsBypass @14 :Bool = true;
}

struct MatchSets {
  match @0 :UInt32;
  # Its place in the list of matches.
  set @1 :Text;
  sourceSet @2 :Text;
  destinationSet @3 :Text;
  except @4 :List(Exception);

  struct Exception {
    match @0 :RuleMatch;
    set @1 :Text;
    sourceSet @2 :Text;
    destinationSet @3 :Text;
  }
}

struct ChainBranch {
  first @0 :UInt32;
  count @1 :UInt32;
  when @2 :List(RuleMatch);
  sets @3 :List(MatchSets);
}

struct PolicyParameters {
  choices @0 :UInt32 = 2;
  sample @1 :UInt32;
  spreadPercent @2 :UInt32 = 5;
  serviceUs @3 :UInt32 = 50;
  spillPercent @4 :UInt32 = 80;
  latencyWeight @5 :UInt32 = 10;
  loadWeight @6 :UInt32 = 10;
  localityWeight @7 :UInt32 = 1;
  weights @8 :List(InstanceWeight);
  reuse @9 :UInt8;
  reuseForMs @10 :UInt32 = 10000;
  scriptName @11 :Text = "script";
  script @12 :Text;

  struct InstanceWeight {
    instance @0 :Text;
    weight @1 :UInt32;
  }
}

struct ServicePath {
  id @0 :UInt32;
  service @1 :Text;
  instances @2 :List(Text);
  tenant @3 :UInt32;
  handovers @4 :List(Handover);
  natClass @5 :Text;
  # Absent: its flows cross no carrier-grade NAT, or are of IPv6.
  natPosition @6 :UInt16;
  natGroup @7 :UInt16;
  receiverService @8 :Text;
  # Absent: its flows cross no chain of their receiver's.
  receiverPosition @9 :UInt16;

  struct Handover {
    position @0 :UInt32;
    heir @1 :Text;
    canWait @2 :Bool;
  }
}

struct FlowRecord {
  service @0 :Text;
  initiator @1 :Text;
  path @2 :UInt32;
  forward @3 :FiveTuple;
  tenant @4 :UInt32;
  subscriber @5 :Text;
  isInbound @6 :Bool;
  isResumed @7 :Bool;
}

struct Translation {
  instance @0 :Text;
  node @1 :Text;
  path @2 :UInt32;
  tenant @3 :UInt32;
  translated @4 :FiveTuple;
  original @5 :FiveTuple;
  # Absent: unknown.
}

struct Session {
  vnfClass @0 :Text;
  holder @1 :UInt64;
  origin @2 :Text;
  tenant @3 :UInt32;
  flow @4 :FiveTuple;
  flowVersion @5 :UInt64;
  path @6 :UInt32;
  tag @7 :UInt16;
  entry @8 :Connection;
  isOfTranslation @9 :Bool;

  struct Connection {
    # A conntrack entry. Numbers are those of Linux's ctnetlink.
    original @0 :FiveTuple;
    reply @1 :FiveTuple;
    originalZone @2 :UInt16;
    replyZone @3 :UInt16;
    status @4 :UInt32;
    timeoutS @5 :UInt32;
    mark @6 :UInt32;
    tcpState @7 :UInt8;
    originalWindowScale @8 :UInt8;
    replyWindowScale @9 :UInt8;
    labels @10 :Data;
    helper @11 :Text;
    master @12 :FiveTuple;
    # Absent: no helper has expected it.
    sequenceShifts @13 :List(UInt32);
    # None, or position, offset before and offset after of the original direction, and then of the replies.
  }
}

struct NatPool {
  subscribers @0 :List(IpPrefix);
  addresses @1 :List(IpPrefix);
  ports @2 :UInt16;
  groups @3 :UInt16;
}

struct NatMapping {
  protocol @0 :UInt8;
  innerAddress @1 :UInt32;
  innerPort @2 :UInt16;
  outerAddress @3 :UInt32;
  outerPort @4 :UInt16;
}

# Begins as a NatMapping, which is what 0.3.0 has stored.
struct NatForward {
  protocol @0 :UInt8;
  innerAddress @1 :UInt32;
  innerPort @2 :UInt16;
  outerAddress @3 :UInt32;
  outerPort @4 :UInt16;
  holder @5 :Data;
}

struct NatOwners {
  members @0 :List(Member);
  groups @1 :List(Text);

  struct Member {
    instance @0 :Text;
    node @1 :Text;
    function @2 :UInt64;
    serial @3 :UInt64;
    wants @4 :UInt8;
  }
}

struct NatHeartbeat {
  pool @0 :UInt64;
  poolSince @1 :Int64;
  lingering @2 :List(NatMapping);
  hasMoreLingering @3 :Bool;
  count @4 :UInt64;
}

struct InstanceStatus {
  instance @0 :Text;
  vnfClass @1 :Text;
  incarnation @2 :UInt64;
  sequence @3 :UInt64;
  healthy @4 :Bool;
  flows @5 :UInt64;
  packets @6 :UInt64;
  bytes @7 :UInt64;
  ratePps @8 :Float64;
  cpu @9 :Float64;
  memoryBytes @10 :UInt64;
  problem @11 :Text;
}

struct ClassDigest {
  vnfClass @0 :Text;
  candidates @1 :List(Candidate);
  hand @2 :UInt32;
  hands @3 :UInt32 = 1;
  dealt @4 :UInt32;

  struct Candidate {
    instance @0 :Text;
    node @1 :Text;
    rloc @2 :IpAddress;
    flows @3 :UInt64;
    ratePps @4 :Float64;
    capacity @5 :UInt32;
  }
}

struct LinkState {
  from @0 :Text;
  to @1 :Text;
  delayUs @2 :Float64;
  loss @3 :Float64;
}

struct EidMapping {
  eid @0 :IpPrefix;
  node @1 :Text;
  rloc @2 :IpAddress;
  tenant @3 :UInt32;
  registration @4 :LispRegistration;
  # Absent: an edge's own.
  attachment @5 :Text;
  # Of a host that has roamed: where at that node it is.
  locator @6 :EdgeLocator;
  # Absent: the only edge of this prefix, a roaming host or a site.
}

struct EdgeLocator {
  priority @0 :UInt8;
  weight @1 :UInt8;
  state @2 :UInt8;
  isExternal @3 :Bool;
  isLearnt @4 :Bool;
}

struct LispRegistration {
  site @0 :Text;
  registrant @1 :Data;
  record @2 :Data;
  rlocs @3 :List(IpAddress);
  source @4 :IpAddress;
  nonce @5 :UInt64;
  keyId @6 :UInt8;
  algorithm @7 :UInt8;
  fullSha1 @8 :Bool;
  proxyReply @9 :Bool;
  merge @10 :Bool;
  wantNotify @11 :Bool;
}

struct LispSubscription {
  tenant @0 :UInt32;
  eid @1 :IpPrefix;
  xtr @2 :Data;
  # xTR-ID and Site-ID, 24 bytes.
  site @3 :Text;
  rloc @4 :IpAddress;
  nonce @5 :UInt64;
  server @6 :Text;
}
