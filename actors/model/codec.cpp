// What edges, monitors and the LISP front-end write into the global state.
#include "actors/model/codec.hpp"

#include "actors/model/codec_parts.hpp"

namespace glocal::model {
namespace {

using parts::data;
using parts::malformed;
using parts::read;
using parts::text;
using parts::write;

void write(schema::ServicePath::Builder out, const service_path& value) {
  out.setId(value.id);
  out.setService(text(value.service));
  write(out.initInstances(static_cast<unsigned>(value.instances.size())), value.instances);
  out.setTenant(value.tenant);
  if (value.nat) {
    out.setNatClass(text(value.nat->vnf_class));
    out.setNatPosition(value.nat->position);
    out.setNatGroup(value.nat->group);
  }
  if (value.handovers.empty())
    return;
  auto handovers = out.initHandovers(static_cast<unsigned>(value.handovers.size()));
  for (unsigned i = 0; const auto& [position, heir, can_wait] : value.handovers) {
    handovers[i].setCanWait(can_wait);
    handovers[i].setPosition(position);
    handovers[i++].setHeir(text(heir));
  }
}

service_path read(schema::ServicePath::Reader in) {
  service_path out{in.getId(), read(in.getService()), read(in.getInstances()), in.getTenant()};
  if (in.hasNatClass()) {
    if (in.getNatPosition() >= out.instances.size())
      throw malformed{};
    out.nat = {read(in.getNatClass()), in.getNatPosition(), in.getNatGroup()};
  }
  for (const auto each : in.getHandovers()) {
    if (each.getPosition() >= out.instances.size() ||
        std::ranges::contains(out.handovers, each.getPosition(), &path_handover::position))
      throw malformed{};
    out.handovers.push_back({each.getPosition(), read(each.getHeir()), each.getCanWait()});
  }
  return out;
}

void write(schema::FlowRecord::Builder out, const flow_record& value) {
  out.setService(text(value.service));
  out.setInitiator(text(value.initiator));
  out.setPath(value.path);
  write(out.initForward(), value.forward);
  out.setTenant(value.tenant);
  if (!value.subscriber.empty())
    out.setSubscriber(text(value.subscriber));
  out.setIsInbound(value.is_inbound);
  out.setIsResumed(value.is_resumed);
}

flow_record read(schema::FlowRecord::Reader in) {
  return {read(in.getService()), read(in.getInitiator()),  in.getPath(),      read(in.getForward()),
          in.getTenant(),        read(in.getSubscriber()), in.getIsInbound(), in.getIsResumed()};
}

void write(schema::Translation::Builder out, const translation& value) {
  out.setInstance(text(value.instance));
  out.setNode(text(value.node));
  out.setPath(value.path);
  out.setTenant(value.tenant);
  write(out.initTranslated(), value.translated);
  if (value.original)
    write(out.initOriginal(), *value.original);
}

translation read(schema::Translation::Reader in) {
  translation out{read(in.getInstance()), read(in.getNode()), in.getPath(), in.getTenant(), read(in.getTranslated())};
  if (in.hasOriginal())
    out.original = read(in.getOriginal());
  return out;
}

void write(schema::InstanceStatus::Builder out, const instance_status& value) {
  out.setInstance(text(value.instance));
  out.setVnfClass(text(value.vnf_class));
  out.setIncarnation(value.incarnation);
  out.setSequence(value.sequence);
  out.setHealthy(value.healthy);
  out.setFlows(value.flows);
  out.setPackets(value.packets);
  out.setBytes(value.bytes);
  out.setRatePps(value.rate_pps);
  out.setCpu(value.cpu);
  out.setMemoryBytes(value.memory_bytes);
  out.setProblem(text(value.problem));
}

instance_status read(schema::InstanceStatus::Reader in) {
  return {read(in.getInstance()), read(in.getVnfClass()), in.getIncarnation(), in.getSequence(), in.getHealthy(),
          in.getFlows(),          in.getPackets(),        in.getBytes(),       in.getRatePps(),  in.getCpu(),
          in.getMemoryBytes(),    read(in.getProblem())};
}

void write(schema::ClassDigest::Builder out, const class_digest& value) {
  out.setHand(value.hand);
  out.setHands(value.hands);
  out.setDealt(value.dealt);
  out.setVnfClass(text(value.vnf_class));
  auto candidates = out.initCandidates(static_cast<unsigned>(value.candidates.size()));
  for (unsigned i = 0; i < value.candidates.size(); ++i) {
    const auto& candidate = value.candidates[i];
    candidates[i].setInstance(text(candidate.instance));
    candidates[i].setNode(text(candidate.node));
    write(candidates[i].initRloc(), candidate.rloc);
    candidates[i].setFlows(candidate.flows);
    candidates[i].setRatePps(candidate.rate_pps);
    candidates[i].setCapacity(candidate.capacity);
  }
}

class_digest read(schema::ClassDigest::Reader in) {
  class_digest out;
  out.vnf_class = read(in.getVnfClass());
  out.hand = in.getHand();
  out.hands = in.getHands();
  out.dealt = in.getDealt();
  if (in.getCandidates().size() > class_digest::max_candidates || out.hand >= out.hands)
    throw malformed{};
  for (const auto candidate : in.getCandidates())
    out.candidates.push_back({read(candidate.getInstance()), read(candidate.getNode()), read(candidate.getRloc()),
                              candidate.getFlows(), candidate.getRatePps(), candidate.getCapacity()});
  return out;
}

void write(schema::LinkState::Builder out, const link_state& value) {
  out.setFrom(text(value.from));
  out.setTo(text(value.to));
  out.setDelayUs(value.delay_us);
  out.setLoss(value.loss);
}

link_state read(schema::LinkState::Reader in) {
  return {read(in.getFrom()), read(in.getTo()), in.getDelayUs(), in.getLoss()};
}

void write(schema::LispRegistration::Builder out, const lisp_registration& value) {
  out.setSite(text(value.site));
  out.setRegistrant(data(value.registrant));
  out.setRecord(data(value.record));
  auto rlocs = out.initRlocs(static_cast<unsigned>(value.rlocs.size()));
  for (unsigned i = 0; i < value.rlocs.size(); ++i)
    write(rlocs[i], value.rlocs[i]);
  write(out.initSource(), value.source);
  out.setNonce(value.nonce);
  out.setKeyId(value.key_id);
  out.setAlgorithm(value.algorithm);
  out.setFullSha1(value.full_sha1);
  out.setProxyReply(value.proxy_reply);
  out.setMerge(value.merge);
  out.setWantNotify(value.want_notify);
}

lisp_registration read(schema::LispRegistration::Reader in) {
  lisp_registration out;
  out.site = read(in.getSite());
  out.registrant = read(in.getRegistrant());
  out.record = read(in.getRecord());
  for (const auto rloc : in.getRlocs())
    out.rlocs.push_back(read(rloc));
  out.source = read(in.getSource());
  out.nonce = in.getNonce();
  out.key_id = in.getKeyId();
  out.algorithm = in.getAlgorithm();
  out.full_sha1 = in.getFullSha1();
  out.proxy_reply = in.getProxyReply();
  out.merge = in.getMerge();
  out.want_notify = in.getWantNotify();
  return out;
}

void write(schema::EidMapping::Builder out, const eid_mapping& value) {
  out.setTenant(value.tenant);
  write(out.initEid(), value.eid);
  out.setNode(text(value.node));
  write(out.initRloc(), value.rloc);
  if (value.registration)
    write(out.initRegistration(), *value.registration);
  if (!value.attachment.empty())
    out.setAttachment(text(value.attachment));
  if (value.locator) {
    auto locator = out.initLocator();
    locator.setPriority(value.locator->priority);
    locator.setWeight(value.locator->weight);
    locator.setState(static_cast<std::uint8_t>(value.locator->state));
    locator.setIsExternal(value.locator->is_external);
    locator.setIsLearnt(value.locator->is_learnt);
  }
}

eid_mapping read(schema::EidMapping::Reader in) {
  eid_mapping out{in.getTenant(), read(in.getEid()), read(in.getNode()), read(in.getRloc())};
  if (in.hasRegistration())
    out.registration = read(in.getRegistration());
  out.attachment = read(in.getAttachment());
  if (in.hasLocator()) {
    const auto locator = in.getLocator();
    out.locator = {locator.getPriority(), locator.getWeight(), static_cast<locator_state>(locator.getState()),
                   locator.getIsExternal(), locator.getIsLearnt()};
    if (out.locator->weight == 0 || out.locator->state > locator_state::unusable)
      throw malformed{};
  }
  return out;
}

void write(schema::LispSubscription::Builder out, const lisp_subscription& value) {
  out.setTenant(value.tenant);
  write(out.initEid(), value.eid);
  out.setXtr(data(value.xtr));
  out.setSite(text(value.site));
  write(out.initRloc(), value.rloc);
  out.setNonce(value.nonce);
  out.setServer(text(value.server));
}

lisp_subscription read(schema::LispSubscription::Reader in) {
  if (in.getXtr().size() != lisp_subscription::xtr_bytes)
    throw malformed{};
  return {in.getTenant(),     read(in.getEid()), read(in.getXtr()),   read(in.getSite()),
          read(in.getRloc()), in.getNonce(),     read(in.getServer())};
}

} // namespace

/// A record that is written over again and again, where its first writing has put everything.
struct flow_record_encoder::pattern {
  pattern(const std::string& service, const std::string& initiator, const five_tuple& like)
      : room{make_room(words_besides_texts + (service.size() + initiator.size()) / sizeof(capnp::word))} {
    write(record, flow_record{service, initiator, 0, like, 0});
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
  schema::FlowRecord::Builder record = message.initRoot<schema::FlowRecord>();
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

GLOCAL_MODEL_CODEC(service_path, ServicePath)
GLOCAL_MODEL_CODEC(flow_record, FlowRecord)
GLOCAL_MODEL_CODEC(translation, Translation)
GLOCAL_MODEL_CODEC(instance_status, InstanceStatus)
GLOCAL_MODEL_CODEC(class_digest, ClassDigest)
GLOCAL_MODEL_CODEC(link_state, LinkState)
GLOCAL_MODEL_CODEC(eid_mapping, EidMapping)
GLOCAL_MODEL_CODEC(lisp_subscription, LispSubscription)

} // namespace glocal::model
