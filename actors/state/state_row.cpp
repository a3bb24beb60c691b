#include "actors/state/state_row.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/delegation.hpp"
#include "actors/state/resolver_protocol.hpp"

#include <limits>

namespace glocal::actors {
namespace {

constexpr std::string_view edge_keys = "edge/", fact_keys = "tenant/";

template <class Value, class Fits>
shared_value shared_if(std::optional<Value> value, Fits fits) {
  return value && fits(*value) ? std::make_shared<const row_value>(std::move(*value)) : nullptr;
}

} // namespace

std::string key_of(const known_edge& edge) {
  return std::string{edge_keys} + edge.name;
}

std::string key_of(const tenant_fact& fact) {
  return std::string{fact_keys} + std::to_string(static_cast<int>(fact.what)) + "/" +
         model::keys::mapping(fact.tenant, fact.prefix);
}

bool is_derived(std::string_view key_of_mappings) noexcept {
  return key_of_mappings.starts_with(edge_keys) || key_of_mappings.starts_with(fact_keys);
}

shared_value decode_row(const store::entry& row) {
  const auto any = [](const auto&) { return true; };
  const auto has_its_key = [&](const auto& derived) { return key_of(derived) == row.key; };
  switch (row.table) {
  case store::table::mappings:
    if (row.key.starts_with(edge_keys))
      return shared_if(decode_known_edge(row.value), has_its_key);
    if (row.key.starts_with(fact_keys))
      return shared_if(decode_tenant_fact(row.value), has_its_key);
    return shared_if(model::decode<model::eid_mapping>(row.value),
                     [&](const auto& mapping) { return model::keys::is_key_of(row.key, mapping); });
  case store::table::paths:
    return shared_if(model::decode<model::service_path>(row.value),
                     [&](const auto&) { return model::keys::parse_path(row.key).has_value(); });
  case store::table::instances: return shared_if(model::decode<model::vnf_instance>(row.value), any);
  case store::table::digests: return shared_if(model::decode<model::class_digest>(row.value), any);
  case store::table::links: return shared_if(model::decode<model::link_state>(row.value), any);
  default: return nullptr;
  }
}

bool is_host_mapping(const model::eid_mapping& mapping) noexcept {
  return mapping.eid.length > zone_length(mapping.eid.address.family) &&
         (!mapping.attachment.empty() || (mapping.locator && mapping.locator->is_learnt) ||
          (mapping.registration && model::map_resolver_of(mapping) == nullptr));
}

std::vector<topic> topics_of(const store::entry& row, const row_value& value) {
  std::vector<topic> out;
  if (const auto* mapping = std::get_if<model::eid_mapping>(&value)) {
    out.push_back(is_host_mapping(*mapping) ? topic::hosts(mapping->tenant, mapping->eid)
                                            : topic::of_tenant(mapping->tenant));
    if (!mapping->node.empty())
      out.push_back(topic::mappings_of(mapping->node));
    else if (mapping->registration && mapping->registration->site == model::found_elsewhere)
      out.push_back(topic::mappings_found(row.lease));
  } else if (const auto* path = std::get_if<model::service_path>(&value)) {
    out = {topic::named(topic::kind::path, row.key), topic::paths_of(path->service)};
    for (const auto& name : path->names())
      if (name != model::not_crossed)
        out.push_back(topic::paths_across(name));
  } else if (const auto* instance = std::get_if<model::vnf_instance>(&value)) {
    out = {topic::instance(row.key), topic::instances_at(instance->node), topic::instances_of(instance->vnf_class)};
  } else if (const auto* fact = std::get_if<tenant_fact>(&value)) {
    out = {topic::of_tenant(fact->tenant)};
  } else if (std::holds_alternative<known_edge>(value)) {
    out = {topic::edges()};
  }
  return out;
}

state_event state_event::of(const row_change& change) {
  if (change.now)
    return {{.what = kind::put, .entry = *change.now, .at = change.now->version}, change.value};
  return {{.what = kind::erase,
           .entry = {change.former->table, change.former->key, {}},
           .at = std::numeric_limits<store::revision>::max()},
          change.former_value};
}

} // namespace glocal::actors
