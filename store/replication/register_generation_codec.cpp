// Generations of the register, and the roll call of store nodes, to and from bytes (schema/replica.capnp).

#include "schema/replica.capnp.h"
#include "store/protocol/codec_parts.hpp"
#include "store/replication/register_generation.hpp"

namespace glocal::store {
namespace {

using namespace codec_parts;

/// An IPv6 address in brackets; a certificate or key of a few hundred bytes.
constexpr std::size_t most_host_bytes = 64, most_pem_bytes = 8192;

void fill(wire::ManagedEtcd::Builder out, const managed_etcd& value) {
  out.setId(value.id);
  auto members = out.initMembers(static_cast<unsigned>(value.members.size()));
  for (unsigned i = 0; i < members.size(); ++i) {
    members[i].setNode(data_of(value.members[i].node));
    members[i].setHost(data_of(value.members[i].host));
    members[i].setPort(value.members[i].port);
  }
  out.setAuthority(data_of(value.credentials.authority));
  out.setCertificate(data_of(value.credentials.certificate));
  out.setKey(data_of(value.credentials.key));
}

managed_etcd read_etcd(wire::ManagedEtcd::Reader in) {
  managed_etcd out{in.getId()};
  if (out.id == 0 || read_size(in.getMembers(), etcd_member_count) == 0)
    throw refused{store_error::invalid};
  for (const auto member : in.getMembers())
    out.members.push_back(
        {text(member.getNode(), limits::node_name_bytes), text(member.getHost(), most_host_bytes), member.getPort()});
  out.credentials = {text(in.getAuthority(), most_pem_bytes), text(in.getCertificate(), most_pem_bytes),
                     text(in.getKey(), most_pem_bytes)};
  return out;
}

void fill(wire::Generation::Builder out, const register_generation& value) {
  out.setNumber(value.number);
  out.setHost(data_of(value.host));
  out.setGivenUp(data_of(value.given_up));
  out.setStore(value.store);
  if (value.etcd)
    fill(out.initEtcd(), *value.etcd);
}

register_generation read_generation(wire::Generation::Reader in) {
  if (in.getNumber() > most_generations)
    throw refused{store_error::too_large};
  return {in.getNumber(), text(in.getHost(), limits::node_name_bytes), text(in.getGivenUp(), limits::node_name_bytes),
          in.getStore(), in.hasEtcd() ? std::optional{read_etcd(in.getEtcd())} : std::nullopt};
}

template <class Reader>
std::optional<register_generation> generation_in(Reader root) {
  return root.hasGeneration() ? std::optional{read_generation(root.getGeneration())} : std::nullopt;
}

} // namespace

bytes encode(const entered_generation& value) {
  message_builder message{1, value.generation.host.size() + value.generation.given_up.size()};
  auto root = message.initRoot<wire::Generation>();
  fill(root, value.generation);
  root.setGivenUpIn(value.given_up_in);
  return message.finish();
}

bytes encode(const roll_call& value) {
  message_builder message{2, value.slots.size() * sizeof(slot_id)};
  auto root = message.initRoot<wire::RollCall>();
  if (value.generation)
    fill(root.initGeneration(), *value.generation);
  root.setIsProbe(value.is_probe);
  if (value.candidate)
    fill(root.initCandidate(), *value.candidate);
  auto slots = root.initSlots(static_cast<unsigned>(value.slots.size()));
  for (unsigned i = 0; i < slots.size(); ++i)
    slots.set(i, value.slots[i]);
  return message.finish();
}

bytes encode(const roll_answer& value) {
  message_builder message{2, value.copies ? value.copies->size() * sizeof(slot_copy) : 0};
  auto root = message.initRoot<wire::RollAnswer>();
  if (value.generation)
    fill(root.initGeneration(), *value.generation);
  root.setWish(static_cast<std::uint8_t>(value.wish));
  root.setMayMove(value.may_move);
  root.setReadyFor(value.ready_for);
  if (!value.copies)
    return message.finish();
  auto copies = root.initCopies(static_cast<unsigned>(value.copies->size()));
  for (unsigned i = 0; i < copies.size(); ++i) {
    const auto& [slot, incarnation, end] = (*value.copies)[i];
    copies[i].setSlot(slot);
    copies[i].setIncarnation(incarnation);
    copies[i].setEpoch(end.epoch);
    copies[i].setIndex(end.index);
  }
  return message.finish();
}

expected<entered_generation, store_error> decode_entered_generation(byte_view in) {
  return decode<wire::Generation, entered_generation>(
      in, [](wire::Generation::Reader root) { return entered_generation{read_generation(root), root.getGivenUpIn()}; });
}

expected<roll_call, store_error> decode_roll_call(byte_view in) {
  return decode<wire::RollCall, roll_call>(in, [](wire::RollCall::Reader root) {
    roll_call out{generation_in(root), {}};
    out.is_probe = root.getIsProbe();
    if (root.hasCandidate())
      out.candidate = read_etcd(root.getCandidate());
    out.slots.reserve(read_size(root.getSlots(), limits::slots));
    for (const auto slot : root.getSlots())
      out.slots.push_back(read_slot(slot));
    return out;
  });
}

expected<roll_answer, store_error> decode_roll_answer(byte_view in) {
  return decode<wire::RollAnswer, roll_answer>(in, [](wire::RollAnswer::Reader root) {
    roll_answer out{generation_in(root), {}};
    if (const auto wish = static_cast<register_wish>(root.getWish()); wish <= register_wish::managed)
      out.wish = wish;
    out.may_move = root.getMayMove();
    out.ready_for = root.getReadyFor();
    if (!root.hasCopies())
      return out;
    auto& copies = out.copies.emplace();
    copies.reserve(read_size(root.getCopies(), limits::slots));
    for (const auto copy : root.getCopies())
      copies.push_back({read_slot(copy.getSlot()), copy.getIncarnation(), {copy.getEpoch(), copy.getIndex()}});
    return out;
  });
}

} // namespace glocal::store
