#include "actors/model/codec_nat.hpp"

#include "actors/model/nat_rows.hpp"

#include <utility>

namespace glocal::model {

void parts::write(schema::NatPool::Builder out, const nat_pool& value) {
  const auto fill = [](auto list, const std::vector<ip_prefix>& prefixes) {
    for (unsigned i = 0; const auto& each : prefixes)
      write(list[i++], each);
  };
  fill(out.initSubscribers(static_cast<unsigned>(value.subscribers.size())), value.subscribers);
  fill(out.initAddresses(static_cast<unsigned>(value.addresses.size())), value.addresses);
  out.setPorts(value.ports);
  out.setGroups(value.groups);
}

nat_pool parts::read(schema::NatPool::Reader in) {
  nat_pool out{.ports = in.getPorts(), .groups = in.getGroups()};
  for (const auto each : in.getSubscribers())
    out.subscribers.push_back(read(each));
  for (const auto each : in.getAddresses())
    out.addresses.push_back(read(each));
  if (!out.is_valid())
    throw malformed{};
  return out;
}

namespace {

using parts::malformed;
using parts::read;
using parts::text;
using parts::write;

void write(schema::NatMapping::Builder out, const nat_mapping& value) {
  out.setProtocol(value.outer.protocol);
  out.setInnerAddress(value.inner.address.v4_value());
  out.setInnerPort(value.inner.port);
  out.setOuterAddress(value.outer.address.v4_value());
  out.setOuterPort(value.outer.port);
}

nat_mapping read(schema::NatMapping::Reader in) {
  return {{ip_address::v4(in.getInnerAddress()), in.getInnerPort(), in.getProtocol()},
          {ip_address::v4(in.getOuterAddress()), in.getOuterPort(), in.getProtocol()}};
}

void write(schema::NatOwners::Builder out, const nat_owners& value) {
  auto members = out.initMembers(static_cast<unsigned>(value.members.size()));
  for (unsigned i = 0; const auto& each : value.members) {
    auto member = members[i++];
    member.setInstance(text(each.instance));
    member.setNode(text(each.node));
    member.setFunction(each.function);
    member.setSerial(each.serial);
    member.setWants(std::to_underlying(each.wants));
  }
  write(out.initGroups(static_cast<unsigned>(value.groups.size())), value.groups);
}

nat_owners read(schema::NatOwners::Reader in) {
  nat_owners out{.groups = read(in.getGroups())};
  for (const auto each : in.getMembers()) {
    if (each.getWants() > std::to_underlying(nat_member::demand::fair_share))
      throw malformed{};
    out.members.push_back({read(each.getInstance()), read(each.getNode()), each.getFunction(), each.getSerial(),
                           static_cast<nat_member::demand>(each.getWants())});
  }
  return out;
}

void write(schema::NatHeartbeat::Builder out, const nat_heartbeat& value) {
  out.setPool(value.pool);
  out.setPoolSince(value.pool_since);
  auto lingering = out.initLingering(static_cast<unsigned>(value.lingering.size()));
  for (unsigned i = 0; const auto& each : value.lingering)
    write(lingering[i++], each);
  out.setHasMoreLingering(value.has_more_lingering);
  out.setCount(value.count);
}

nat_heartbeat read(schema::NatHeartbeat::Reader in) {
  nat_heartbeat out{in.getPool(), in.getPoolSince(), {}, in.getHasMoreLingering(), in.getCount()};
  for (const auto each : in.getLingering())
    out.lingering.push_back(read(each));
  return out;
}

} // namespace

GLOCAL_MODEL_CODEC(nat_pool, NatPool)
GLOCAL_MODEL_CODEC(nat_mapping, NatMapping)
GLOCAL_MODEL_CODEC(nat_owners, NatOwners)
GLOCAL_MODEL_CODEC(nat_heartbeat, NatHeartbeat)

} // namespace glocal::model
