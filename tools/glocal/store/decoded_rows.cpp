#include "tools/glocal/store/decoded_rows.hpp"

#include "actors/catalogue/manifest.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/session.hpp"
#include "node/config/descriptor_json.hpp"
#include "store/replication/placement.hpp"

#include <spdlog/fmt/fmt.h>

namespace glocal::cli {
namespace {

using row_json = nlohmann::ordered_json;

/// The values that `make` gives for the elements.
row_json each_of(const auto& elements, const auto& make) {
  auto out = row_json::array();
  for (const auto& each : elements)
    out.push_back(make(each));
  return out;
}

std::string hexadecimal_of(std::string_view octets) {
  std::string out;
  for (const auto octet : octets)
    out += fmt::format("{:02x}", static_cast<unsigned char>(octet));
  return out;
}

row_json fields_of(const model::vnf_class& row) {
  return node::to_json(row);
}

row_json fields_of(const model::service& row) {
  return node::to_json(row);
}

row_json fields_of(const model::vnf_instance& row) {
  return {{"name", row.name},
          {"class", row.vnf_class},
          {"node", row.node},
          {"rloc", to_string(row.rloc)},
          {"phase", to_string(row.phase)},
          {"capacity", row.capacity},
          {"generation", row.generation},
          {"next_node", row.next_node},
          {"former_nodes", row.former_nodes},
          {"scaled", row.is_scaled},
          {"last_error", row.last_error}};
}

row_json fields_of(const model::flow_record& row) {
  return {{"tuple", to_string(row.forward)},
          {"tenant", row.tenant},
          {"service", row.service},
          {"initiator", row.initiator},
          {"path", model::keys::path(row.path)}};
}

row_json fields_of(const model::translation& row) {
  return {{"tuple", to_string(row.translated)},
          {"original", row.original ? to_string(*row.original) : "unknown"},
          {"tenant", row.tenant},
          {"instance", row.instance},
          {"node", row.node},
          {"path", model::keys::path(row.path)}};
}

row_json fields_of(const model::service_path& row) {
  return {{"id", model::keys::path(row.id)},
          {"service", row.service},
          {"tenant", row.tenant},
          {"instances", row.instances}};
}

row_json fields_of(const model::instance_status& row) {
  return {{"instance", row.instance}, {"class", row.vnf_class}, {"healthy", row.healthy},
          {"flows", row.flows},       {"packets", row.packets}, {"bytes", row.bytes},
          {"rate_pps", row.rate_pps}, {"cpu", row.cpu},         {"memory_bytes", row.memory_bytes},
          {"problem", row.problem}};
}

row_json fields_of(const model::class_digest& row) {
  const auto candidate = [](const model::class_digest::candidate& one) {
    return row_json{{"instance", one.instance}, {"node", one.node},         {"rloc", to_string(one.rloc)},
                    {"flows", one.flows},       {"rate_pps", one.rate_pps}, {"capacity", one.capacity}};
  };
  return {{"class", row.vnf_class},
          {"subset", row.hand},
          {"subsets", row.hands},
          {"candidates", each_of(row.candidates, candidate)}};
}

row_json fields_of(const model::session& row) {
  return {{"class", row.vnf_class},
          {"tenant", row.tenant},
          {"path", model::keys::path(row.path)},
          {"original", to_string(row.entry.original.tuple)},
          {"reply", to_string(row.entry.reply.tuple)},
          {"mark", row.entry.mark},
          {"helper", row.entry.helper},
          {"origin", row.origin}};
}

row_json fields_of(const model::link_state& row) {
  return {{"from", row.from}, {"to", row.to}, {"delay_us", row.delay_us}, {"loss", row.loss}};
}

row_json fields_of(const model::eid_mapping& row) {
  row_json out{{"tenant", row.tenant}, {"eid", to_string(row.eid)}, {"node", row.node}, {"rloc", to_string(row.rloc)}};
  if (!row.attachment.empty())
    out["attachment"] = row.attachment;
  if (const auto& locator = row.locator)
    out["locator"] = {{"priority", locator->priority},
                      {"weight", locator->weight},
                      {"state", to_string(locator->state)},
                      {"external", locator->is_external}};
  if (const auto& said = row.registration)
    out["registration"] = {{"site", said->site},
                           {"source", to_string(said->source)},
                           {"rlocs", each_of(said->rlocs, [](const ip_address& rloc) { return to_string(rloc); })},
                           {"proxy_reply", said->proxy_reply}};
  return out;
}

row_json fields_of(const model::lisp_subscription& row) {
  return {{"tenant", row.tenant}, {"eid", to_string(row.eid)},   {"xtr", hexadecimal_of(row.xtr)},
          {"site", row.site},     {"rloc", to_string(row.rloc)}, {"server", row.server}};
}

row_json fields_of(const actors::catalogue_head& row) {
  return {{"generation", row.id.generation}, {"chunks", row.chunks.size()}};
}

row_json fields_of(const actors::manifest& row) {
  auto out = row_json::object();
  for (const auto& [name, history] : row)
    out[name] = each_of(history, [](const actors::descriptor_event& event) {
      return row_json{{"version", event.version},
                      {"removed", event.is_removal},
                      {"author", event.origin.author},
                      {"unix_seconds", event.origin.unix_seconds}};
    });
  return out;
}

row_json fields_of(const store::placement& row) {
  const auto move = [](const store::slot_move& one) { return row_json{{"slot", one.slot}, {"from", one.from}}; };
  return {{"drained", row.drained}, {"moves", each_of(row.moves, move)}, {"slots", row.slots}};
}

row_json fields_if_any(const auto& decoded) {
  return decoded ? fields_of(*decoded) : row_json{};
}

row_json catalogue_fields(std::string_view key, std::string_view value) {
  if (key == model::keys::catalogue_head)
    return fields_if_any(actors::decode_head(value));
  if (key.starts_with(model::keys::all_manifest_chunks))
    return fields_if_any(actors::decode_chunk(value));
  if (key.starts_with(model::keys::all_descriptors)) // descriptor/CHANGE/NAME/VERSION; 0.1.0 wrote NAME alone
    key.remove_prefix(key.find('/', model::keys::all_descriptors.size()) + 1);
  if (key.starts_with(model::keys::all_services))
    return fields_if_any(model::decode<model::service>(value));
  return key.starts_with(model::keys::all_vnf_classes) ? fields_if_any(model::decode<model::vnf_class>(value))
                                                       : row_json{};
}

} // namespace

std::optional<std::string> decoded_key(std::string_view table, std::string_view key) {
  const auto of = store::parse_table(table);
  const bool is_of_flow = of == store::table::flows || of == store::table::translations || of == store::table::sessions;
  const auto flow_bytes = model::keys::flow(0, {}).size();
  const auto names = key.substr(0, of == store::table::sessions ? key.size() - std::min(key.size(), flow_bytes) : 0);
  const auto flow = is_of_flow ? model::keys::parse_flow(key.substr(names.size())) : std::nullopt;
  if (!flow)
    return std::nullopt;
  auto tuple = to_string(flow->second);
  return std::string{names} + std::to_string(flow->first) + "/" +
         tuple.insert(tuple.find('>'), "<"); // a key has no direction
}

nlohmann::ordered_json decoded_value(std::string_view table, std::string_view key, std::string_view value) {
  switch (store::parse_table(table).value_or(store::table::user)) {
  case store::table::catalogue: return catalogue_fields(key, value);
  case store::table::instances: return fields_if_any(model::decode<model::vnf_instance>(value));
  case store::table::flows: return fields_if_any(model::decode<model::flow_record>(value));
  case store::table::paths: return fields_if_any(model::decode<model::service_path>(value));
  case store::table::status: return fields_if_any(model::decode<model::instance_status>(value));
  case store::table::digests: return fields_if_any(model::decode<model::class_digest>(value));
  case store::table::links: return fields_if_any(model::decode<model::link_state>(value));
  case store::table::mappings: return fields_if_any(model::decode<model::eid_mapping>(value));
  case store::table::subscriptions: return fields_if_any(model::decode<model::lisp_subscription>(value));
  case store::table::translations: return fields_if_any(model::decode<model::translation>(value));
  case store::table::sessions: return fields_if_any(model::decode<model::session>(value));
  case store::table::placement:
    return key == store::placement_key ? fields_if_any(store::decode_placement(std::as_bytes(std::span{value})))
                                       : row_json{};
  default: return {};
  }
}

} // namespace glocal::cli
