@0xd3a1f6c48b7e9215;
# Between an edge's cache and a resolver (actors/state/resolver_protocol.hpp), and the rows that both derive.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("glocal::schema");

using Model = import "model.capnp";

struct KnownEdge {
  name @0 :Text;
  rlocs @1 :List(Model.IpAddress);
  hasPrefixes @2 :Bool;
  shortestPrefix @3 :UInt8;
  isLocator @4 :Bool;
  classes @5 :List(Text);
  groups @6 :List(Group);

  struct Group {
    tenant @0 :UInt32;
    isV6 @1 :Bool;
    isExternal @2 :Bool;
  }
}

struct TenantFact {
  kind @0 :UInt8;
  tenant @1 :UInt32;
  prefix @2 :Model.IpPrefix;
  hosts @3 :UInt64;
}

struct ResolverRequest {
  session @0 :UInt64;
  sequence @1 :UInt64;
  loads @2 :Bool;
  subscribe @3 :List(Subscription);
  unsubscribe @4 :List(UInt64);

  struct Subscription {
    id @0 :UInt64;
    kind @1 :UInt8;
    name @2 :Text;
    tenant @3 :UInt32;
    prefix @4 :Model.IpPrefix;
  }
}

struct ResolverReply {
  sequence @0 :UInt64;
  isLoaded @1 :Bool;
  isCurrent @2 :Bool;
  rows @3 :UInt64;
  bytes @4 :UInt64;
  items @5 :List(Item);

  struct Item {
    kind @0 :UInt8;
    table @1 :UInt8;
    key @2 :Data;
    value @3 :Data;
    version @4 :UInt64;
    lease @5 :UInt64;
    subscription @6 :UInt64;
    cover @7 :Model.IpPrefix;
  }
}
