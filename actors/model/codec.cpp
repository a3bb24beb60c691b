// How the rows of the global state and the MANO's messages are stored, where names and types do not say it
// (row_codec.hpp), and what each must be like to be read.
#include "actors/model/codec.hpp"

#include "actors/model/bypass.hpp"
#include "actors/model/central_decision.hpp"
#include "actors/model/codec_parts.hpp"
#include "actors/model/nat_rows.hpp"
#include "actors/model/row_codec.hpp"
#include "actors/model/session.hpp"
#include "schema/mano.capnp.h"

namespace glocal::model {
namespace {

bool is_valid(const static_port& row) {
  return row.address.length <= row.address.address.bits();
}

bool is_valid(const health_check& row) {
  const bool is_known = row.protocol == 0 || row.protocol == ip_protocol::icmp || row.protocol == ip_protocol::udp ||
                        row.protocol == ip_protocol::tcp;
  return is_known && row.period >= least_health_period && row.period <= greatest_health_period && row.failures != 0 &&
         row.failures <= greatest_health_failures;
}

bool is_valid(const vnf_class& row) {
  return row.when_down <= fallback::pass && row.mode <= vnf_mode::mirror && row.bypass <= bypass_mode::established;
}

bool are_of_matches(const sets_by_match& sets, const std::vector<dataplane::rule_match>& matches) {
  return sets.empty() || sets.rbegin()->first < matches.size();
}

bool is_valid(const service& row) {
  std::uint64_t end = 0;
  for (const auto& branch : row.branches) {
    if (branch.first < end || branch.count == 0 || !are_of_matches(branch.sets, branch.when))
      return false;
    end = std::uint64_t{branch.first} + branch.count;
  }
  return end <= row.chain.size() && row.branches.size() <= chain_branch::max && are_of_matches(row.sets, row.matches) &&
         row.policy.kind <= policy::last_kind && row.policy.reuse <= policy::last_similarity &&
         row.on_store_loss <= fallback::pass && row.affinity <= affinity::provisional &&
         row.decide <= decider::central && row.inbound <= inbound::chain && row.action <= service_action::reject;
}

bool is_valid(const service_path& row) {
  for (auto each = row.handovers.begin(); each != row.handovers.end(); ++each)
    if (each->position >= row.instances.size() ||
        std::ranges::contains(row.handovers.begin(), each, each->position, &path_handover::position))
      return false;
  return row.own_length() <= row.instances.size() && (!row.nat || row.nat->position < row.own_length());
}

bool is_valid(const connection& row) {
  // NF_CT_LABELS_MAX_SIZE, and NF_CT_HELPER_NAME_LEN without its NUL.
  constexpr std::size_t most_label_bytes = 16, most_helper_bytes = 15;
  const auto &original = row.original.tuple, &reply = row.reply.tuple;
  return original.source.family == reply.source.family && original.protocol == reply.protocol &&
         row.labels.size() <= most_label_bytes && row.helper.size() <= most_helper_bytes;
}

bool is_valid(const class_digest& row) {
  return row.candidates.size() <= class_digest::max_candidates && row.hand < row.hands;
}

bool is_valid(const bypass_request& row) {
  return row.questions.size() <= most_bypass_items && row.released.size() <= most_bypass_items;
}

std::vector<stored_form> make_forms() {
  using enum stored;
  const auto has_script = condition_of<policy::settings>([](auto& row) { return row.kind == policy::kind::script; });
  const auto has_output = condition_of<lifecycle_reply>([](auto& row) { return !row.done && row.output; });
  const auto has_failed = condition_of<lifecycle_reply>([](auto& row) { return !row.done && !row.output; });
  return {form_of<static_port>({{"address", {}, inlined}}, is_valid),
          form_of<health_check>({{"period", "periodMs"}}, is_valid),
          form_of<nat_pool>({}, [](auto& row) { return row.is_valid(); }),
          form_of<vnf_class>({{"resources", {}, inlined},
                              {"transfer", {}, inlined},
                              {"transfer.take", "exportState"},
                              {"transfer.give", "importState"},
                              {"drain_timeout", "drainTimeoutMs"},
                              {"startup_timeout", "startupTimeoutMs"},
                              {.member = "whole_frames", .flag = "statesWholeFrames"},
                              {.member = "per_subscriber", .flag = "statesPerSubscriber"},
                              {.member = "sessions", .flag = "statesSessions"},
                              {.member = "nat", .before = "translations"}},
                             is_valid),
          form_of<dataplane::rule_match>(
              {{"source_ports", "sourcePort", inlined}, {"destination_ports", "destinationPort", inlined}}),
          form_of<match_exception>({{"sets", {}, inlined}}),
          form_of<chain_branch>({{.member = "sets", .before = "when"}}),
          form_of<policy::settings>({{"kind", {}, never}, // the service has it
                                     {"reuse_for", "reuseForMs"},
                                     {.member = "script", .field = "script", .how = inlined, .only_if = has_script},
                                     {"script.source", "script"}}),
          form_of<service>(
              {{"policy", "policyParameters"}, {"policy.kind", "policy"}, {.member = "sets", .before = "branches"}},
              is_valid),
          form_of<service_path>({{"handovers", {}, if_set},
                                 {.member = "nat", .field = "nat", .how = inlined, .before = "handovers"},
                                 {"nat.vnf_class", "natClass"},
                                 {"receiver", "receiver", inlined}},
                                is_valid),
          form_of<flow_record>({{"subscriber", {}, if_set}}),
          form_of<connection>({{"original", "original", inlined},
                               {"original.tuple", "original"},
                               {"reply", "reply", inlined},
                               {"reply.tuple", "reply"},
                               {"timeout", "timeoutS"},
                               {"state", "tcpState"},
                               {"window_scales", {}, inlined},
                               {"window_scales.0", "originalWindowScale"},
                               {"window_scales.1", "replyWindowScale"},
                               {"labels", {}, if_set},
                               {"helper", {}, if_set}},
                              is_valid),
          form_of<nat_mapping>({{"inner", "inner", inlined},
                                {"inner.protocol", "protocol"},
                                {"outer", "outer", inlined},
                                {"outer.protocol", "protocol"}}),
          form_of<nat_forward>({{"inner", "inner", inlined},
                                {"inner.protocol", "protocol"},
                                {"outer", "outer", inlined},
                                {"outer.protocol", "protocol"}}),
          form_of<nat_member>({}, [](auto& row) { return row.wants <= nat_member::demand::fair_share; }),
          form_of<class_digest>({}, is_valid),
          form_of<edge_locator>({}, [](auto& row) { return row.weight != 0; }),
          form_of<eid_mapping>({{"attachment", {}, if_set}}),
          form_of<lisp_subscription>({}, [](auto& row) { return row.xtr.size() == lisp_subscription::xtr_bytes; }),
          form_of<chain_question>({}, [](auto& row) { return row.flows.size() <= chain_question::max_flows; }),
          form_of<chain_answer>({}, [](auto& row) { return row.choices.size() <= chain_question::max_flows; }),
          form_of<bypass_request>({}, is_valid),
          form_of<bypass_news::answer>({{"is", "verdict"}, {"refresh", "refreshMs"}},
                                       [](auto& row) { return row.is <= bypass_news::verdict::gone; }),
          form_of<bypass_news>({}, [](auto& row) { return row.answers.size() <= most_bypass_items; }),
          form_of<lifecycle_reply>({{.member = "failure", .field = "failed", .only_if = has_failed},
                                    {.member = "output", .only_if = has_output},
                                    {.member = "tags", .only_if = has_output}})};
}

} // namespace

#define GLOCAL_STORED(type, schema_type)                                                                               \
  std::string encode(const type& value) {                                                                              \
    return codec_of<type, schema::schema_type, make_forms>().encode(&value);                                           \
  }                                                                                                                    \
  template <>                                                                                                          \
  std::optional<type> decode<type>(std::string_view bytes) {                                                           \
    return codec_of<type, schema::schema_type, make_forms>().decode<type>(bytes);                                      \
  }

GLOCAL_STORED(vnf_class, VnfClass)
GLOCAL_STORED(vnf_instance, VnfInstance)
GLOCAL_STORED(service, Service)
GLOCAL_STORED(instantiate_request, InstantiateRequest)
GLOCAL_STORED(terminate_request, TerminateRequest)
GLOCAL_STORED(state_request, StateRequest)
GLOCAL_STORED(instances_in_use, InstancesInUse)
GLOCAL_STORED(lifecycle_reply, LifecycleReply)
GLOCAL_STORED(service_path, ServicePath)
GLOCAL_STORED(flow_record, FlowRecord)
GLOCAL_STORED(translation, Translation)
GLOCAL_STORED(instance_status, InstanceStatus)
GLOCAL_STORED(class_digest, ClassDigest)
GLOCAL_STORED(link_state, LinkState)
GLOCAL_STORED(eid_mapping, EidMapping)
GLOCAL_STORED(lisp_subscription, LispSubscription)
GLOCAL_STORED(session, Session)
GLOCAL_STORED(nat_pool, NatPool)
GLOCAL_STORED(nat_mapping, NatMapping)
GLOCAL_STORED(nat_forward, NatForward)
GLOCAL_STORED(nat_owners, NatOwners)
GLOCAL_STORED(nat_heartbeat, NatHeartbeat)
GLOCAL_STORED(chain_question, ChainQuestion)
GLOCAL_STORED(chain_answer, ChainAnswer)
GLOCAL_STORED(bypass_request, BypassRequest)
GLOCAL_STORED(bypass_news, BypassNews)

/// A record that is written over again and again, where its first writing has put everything.
struct flow_record_encoder::pattern {
  pattern(const std::string& service, const std::string& initiator, const five_tuple& like)
      : room{make_room(words_besides_texts + (service.size() + initiator.size()) / sizeof(capnp::word))} {
    parts::from_bytes<schema::FlowRecord>(model::encode(flow_record{service, initiator, 0, like, 0}), [&](auto first) {
      message.setRoot(first);
      return true;
    });
    record = message.getRoot<schema::FlowRecord>();
    tuple = record.getForward();
    source = tuple.getSource().getOctets();
    destination = tuple.getDestination().getOctets();
    const auto written = parts::to_bytes(message);
    std::memcpy(room.begin(), written.data(), sizeof(capnp::word)); // the stream's header; what follows stands there
    size_bytes = written.size();
  }

  std::string encode(path_id path, const five_tuple& forward, tenant_id tenant) {
    record.setPath(path);
    record.setTenant(tenant);
    std::memcpy(source.begin(), forward.source.octets.data(), source.size());
    std::memcpy(destination.begin(), forward.destination.octets.data(), destination.size());
    tuple.setSourcePort(forward.source_port);
    tuple.setDestinationPort(forward.destination_port);
    tuple.setProtocol(forward.protocol);
    return {room.asChars().begin(), size_bytes};
  }

  /// Zeros, as the builder wants them.
  static kj::Array<capnp::word> make_room(std::size_t words) {
    auto out = kj::heapArray<capnp::word>(words);
    std::memset(out.begin(), 0, out.asBytes().size());
    return out;
  }

  static constexpr std::size_t words_besides_texts = 64;
  /// It begins with the record as it is stored.
  kj::Array<capnp::word> room;
  std::size_t size_bytes = 0;
  capnp::MallocMessageBuilder message{room.slice(1, room.size())};
  schema::FlowRecord::Builder record{nullptr};
  schema::FiveTuple::Builder tuple{nullptr};
  capnp::Data::Builder source{nullptr}, destination{nullptr};
};

flow_record_encoder::flow_record_encoder(const std::string& service, const std::string& initiator) {
  five_tuple like;
  like.source.family = like.destination.family = ip_family::v4;
  v4_ = std::make_unique<pattern>(service, initiator, like);
  like.source.family = like.destination.family = ip_family::v6;
  v6_ = std::make_unique<pattern>(service, initiator, like);
}
flow_record_encoder::~flow_record_encoder() = default;

std::string flow_record_encoder::encode(path_id path, const five_tuple& forward, tenant_id tenant) {
  return (forward.source.is_v4() ? v4_ : v6_)->encode(path, forward, tenant);
}

} // namespace glocal::model
