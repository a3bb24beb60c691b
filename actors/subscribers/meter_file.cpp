#include "actors/subscribers/meter_file.hpp"

#include "base/log.hpp"
#include "base/os/state_file.hpp"

#include <nlohmann/json.hpp>

namespace glocal::actors {
namespace {

/// Tenant, prefix, label, and the rates of address_terms.
using kept_address = std::tuple<model::tenant_id, std::string, std::string, std::array<std::uint32_t, 4>>;
using meter_file_content = std::tuple<usage_ledger::row_values, std::vector<kept_address>>;

} // namespace

usage_ledger::row_values read_meter_file(const std::filesystem::path& file, meter_book& into) {
  std::optional<meter_file_content> content;
  if (!read_state_file(file, "the usage that the store lacked is not billed", [&](std::string_view text) {
        return (content = value_in<meter_file_content>(text)).has_value();
      }))
    return {};
  auto& [usage, addresses] = *content;
  for (const auto& [tenant, prefix, label, kbps] : addresses)
    if (const auto address = parse_prefix(prefix))
      into.assign(tenant, *address, address_terms{label, {kbps[0], kbps[1]}, {kbps[2], kbps[3]}});
  return std::move(usage);
}

void write_meter_file(const std::filesystem::path& file, const usage_ledger::row_values& usage,
                      const meter_book* book) {
  std::vector<kept_address> addresses;
  if (book != nullptr)
    book->each([&](model::tenant_id tenant, const ip_prefix& address, const address_terms& terms) {
      addresses.emplace_back(
          tenant, to_string(address), terms.label,
          std::array{terms.own.down_kbps, terms.own.up_kbps, terms.of_sets.down_kbps, terms.of_sets.up_kbps});
    });
  std::error_code failure;
  if (usage.empty() && addresses.empty())
    return void(std::filesystem::remove(file, failure));
  if (write_state_file(
          file,
          nlohmann::json::array({usage, addresses}).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)))
    spdlog::warn("cannot write {}; usage that the store lacks is lost if this node ends", file.string());
}

} // namespace glocal::actors
