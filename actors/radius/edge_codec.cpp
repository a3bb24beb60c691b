#include "actors/model/codec_parts.hpp"
#include "actors/radius/edge_messages.hpp"
#include "schema/accounting.capnp.h"

namespace glocal::actors::radius {
namespace {

template <class Schema>
runtime::wire_message encoded_message(std::uint16_t kind, const auto& fill) {
  return runtime::make_message(kind, model::parts::to_bytes<Schema>(fill));
}

template <class Schema>
auto decoded_message(std::uint16_t kind, const runtime::wire_message& message, const auto& read) {
  return model::parts::from_bytes<Schema>(message.kind == kind ? message.text() : std::string_view{}, read);
}

} // namespace

runtime::wire_message message_of(const awaited_changes& body) {
  return encoded_message<schema::AwaitedChanges>(awaited_changes::kind, [&](schema::AwaitedChanges::Builder out) {
    auto sets = out.initSets(static_cast<unsigned>(body.sets.size()));
    for (unsigned place = 0; const auto& [name, position] : body.sets) {
      auto one = sets[place++];
      one.setName(model::parts::text(name));
      one.setLoad(position.load);
      one.setOffset(position.offset);
      one.setDigest(position.digest);
    }
  });
}

std::optional<awaited_changes> changes_in(const runtime::wire_message& message) {
  return decoded_message<schema::AwaitedChanges>(awaited_changes::kind, message, [](schema::AwaitedChanges::Reader in) {
    awaited_changes out;
    for (const auto each : in.getSets())
      out.sets[model::parts::read(each.getName())] = {each.getLoad(), each.getOffset(), each.getDigest()};
    return out;
  });
}

runtime::wire_message message_of(const holder_news& body) {
  return encoded_message<schema::HolderNews>(holder_news::kind, [&](schema::HolderNews::Builder out) {
    out.setList(body.list);
    out.setFirst(body.first);
    out.setTenant(body.tenant);
    auto holders = out.initHolders(static_cast<unsigned>(body.holders.size()));
    for (unsigned place = 0; const auto& [address, label] : body.holders) {
      auto one = holders[place++];
      model::parts::write(one.initAddress(), address);
      one.setLabel(model::parts::text(label));
    }
  });
}

std::optional<holder_news> news_in(const runtime::wire_message& message) {
  return decoded_message<schema::HolderNews>(holder_news::kind, message, [](schema::HolderNews::Reader in) {
    holder_news out{in.getList(), in.getFirst(), in.getTenant()};
    for (const auto each : in.getHolders())
      out.holders.push_back({model::parts::read(each.getAddress()), model::parts::read(each.getLabel())});
    return out;
  });
}

runtime::wire_message message_of(const edge_reply& body) {
  return encoded_message<schema::AccountingReply>(edge_reply::kind, [&](schema::AccountingReply::Builder out) {
    out.setIsInForce(body.has_changes);
    out.setHolders(body.holders);
  });
}

std::optional<edge_reply> reply_in(const runtime::wire_message& message) {
  return decoded_message<schema::AccountingReply>(edge_reply::kind, message, [](schema::AccountingReply::Reader in) {
    return edge_reply{in.getIsInForce(), in.getHolders()};
  });
}

} // namespace glocal::actors::radius
