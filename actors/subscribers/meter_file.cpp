#include "actors/subscribers/meter_file.hpp"

#include "base/fields/json_lists.hpp"
#include "base/log.hpp"
#include "base/os/state_file.hpp"

namespace glocal::actors {
namespace {

/// In kbit/s, as of address_terms.
struct kept_rates {
  std::uint32_t own_down = 0, own_up = 0, sets_down = 0, sets_up = 0;
};
struct kept_address {
  model::tenant_id tenant = 0;
  ip_prefix prefix;
  std::string label;
  kept_rates rates;
};
struct meter_file_content {
  usage_values usage;
  std::vector<kept_address> addresses{};
};

} // namespace

usage_values read_meter_file(const std::filesystem::path& file, meter_book& into) {
  meter_file_content content;
  if (!read_state_file(file, "the usage that the store lacked is not billed", [&](std::string_view text) {
        return fields::read_json_lists(text, fields::type_of<meter_file_content>(), &content).has_value();
      }))
    return {};
  for (const auto& [tenant, prefix, label, rates] : content.addresses)
    into.assign(tenant, prefix, address_terms{label, {rates.own_down, rates.own_up}, {rates.sets_down, rates.sets_up}});
  return std::move(content.usage);
}

void write_meter_file(const std::filesystem::path& file, const usage_values& usage, const meter_book* book) {
  meter_file_content content{usage};
  if (book != nullptr)
    book->each([&](model::tenant_id tenant, const ip_prefix& address, const address_terms& terms) {
      content.addresses.push_back(
          {tenant,
           address,
           terms.label,
           {terms.own.down_kbps, terms.own.up_kbps, terms.of_sets.down_kbps, terms.of_sets.up_kbps}});
    });
  std::error_code failure;
  if (usage.empty() && content.addresses.empty())
    return void(std::filesystem::remove(file, failure));
  if (write_state_file(file, fields::to_json_lists(content)))
    spdlog::warn("cannot write {}; usage that the store lacks is lost if this node ends", file.string());
}

} // namespace glocal::actors
