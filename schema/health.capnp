# What a node tells a MANO node that judges the cluster's health.
@0xea197346b280f7f5;

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("glocal::schema");

# The bodies of GET /api/v1/status and /api/v1/store/status, as JSON.
struct NodeReport {
  status @0 :Text;
  store @1 :Text;
}
