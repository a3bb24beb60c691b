@0xb7c2b0c7d0a94f65;
# Central MANO to the VNF host of an edge: create and destroy instances, carry the state of those that move.

using Cxx = import "/capnp/c++.capnp";
using Model = import "model.capnp";
$Cxx.namespace("glocal::schema");

struct PathTag {
  # The VLAN of a path at an instance that rewrites.
  path @0 :UInt32;
  vlan @1 :UInt16;
}

struct InstantiateRequest {
  instance @0 :Model.VnfInstance;
  vnfClass @1 :Model.VnfClass;
  state @2 :Data;
  # Given to the class's import command before the first packet; empty: none.
  tags @3 :List(PathTag);
  # As they were where the state was taken.
}

struct TerminateRequest {
  instance @0 :Text;
  generation @1 :UInt32 = 0xffffffff;
  # Only one of this generation or an older one: it may have come back meanwhile.
  whenQuiet @2 :Bool;
  # It is watched no more, and ends when nothing passes it any more: asked again until it is done.
  isMadeAnew @3 :Bool;
  # It will be started here again: its log and its images stay.
}

struct StateRequest {
  # Runs a command inside an instance.
  instance @0 :Text;
  command @1 :Text;
  input @2 :Data;
}

struct InstancesInUse {
  # To an edge's path keeper: which of these do flows of its own cross? And its answer.
  instances @0 :List(Text);
}

struct ChainQuestion {
  # An edge to the active MANO: which instances are these new flows of a service to cross?
  service @0 :Text;
  cookie @1 :UInt64;
  flows @2 :List(Flow);
  unreachable @3 :List(Text);
  paths @4 :UInt32;
  isSimulated @5 :Bool;

  struct Flow {
    tuple @0 :Model.FiveTuple;
    egress @1 :Text;
    isTraced @2 :Bool;
  }
}

struct ChainAnswer {
  choices @0 :List(Choice);

  struct Choice {
    instances @0 :List(Text);
    missing @1 :Text;
    reason @2 :Text;
    scriptError @3 :Text;
  }
}

struct BypassRequest {
  # An edge to the edge of an instance: may these connections skip it? See actors/model/bypass.hpp.
  instance @0 :Text;
  lease @1 :UInt64;
  sentNs @2 :UInt64;
  questions @3 :List(Question);
  released @4 :List(UInt64);

  struct Question {
    id @0 :UInt64;
    path @1 :UInt32;
    tuple @2 :Model.FiveTuple;
  }
}

struct BypassNews {
  instance @0 :Text;
  lease @1 :UInt64;
  series @2 :UInt64;
  number @3 :UInt64;
  sentNs @4 :UInt64;
  answers @5 :List(Answer);

  struct Answer {
    id @0 :UInt64;
    verdict @1 :UInt8;
    leavesAs @2 :Model.FiveTuple;
    refreshMs @3 :UInt32;
  }
}

struct LifecycleReply {
  union {
    # Where the instance can be reached: the hosting edge's RLOC.
    done @0 :Model.VnfInstance;
    # What went wrong, for the operator.
    failed @1 :Text;
    # What the command of a StateRequest wrote.
    output @2 :Data;
  }
  tags @3 :List(PathTag);
  # With output: the function may keep its state by them.
  hasFailedToStart @4 :Bool;
  # With failed: the function was tried, and did not come up.
}
