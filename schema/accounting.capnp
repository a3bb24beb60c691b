# What a node that takes RADIUS accounting asks the edges: actors/radius/edge_messages.hpp says what each means.
@0xa92d32ef72a76fb7;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("glocal::schema");

using import "model.capnp".IpPrefix;

struct AwaitedChanges {
  struct Set {
    name @0 :Text;
    load @1 :UInt64;
    offset @2 :UInt64;
    digest @3 :UInt64;
  }
  sets @0 :List(Set);
}

struct HolderNews {
  struct Holder {
    address @0 :IpPrefix;
    label @1 :Text;
  }
  list @0 :UInt64;
  first @1 :UInt64;
  tenant @2 :UInt32;
  holders @3 :List(Holder);
}

struct AccountingReply {
  isInForce @0 :Bool;
  holders @1 :UInt64;
}
