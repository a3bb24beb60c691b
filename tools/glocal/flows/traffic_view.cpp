#include "tools/glocal/flows/traffic_view.hpp"

#include "actors/policy/delay_table.hpp"
#include "tools/glocal/cells.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <iterator>
#include <map>
#include <optional>
#include <sstream>
#include <utility>

namespace glocal::cli {

using nlohmann::json;

namespace {

double number(const json& value) {
  return value.is_number() ? value.get<double>() : 0;
}
std::string text(const json& value) {
  return value.is_string() ? value.get<std::string>() : std::string{};
}

struct totals {
  double flows = 0;
  /// A second.
  double new_flows = 0, packets = 0, bytes = 0;
  /// Microseconds along the chain times flows, and those flows.
  double latency = 0, measured = 0;
  double decision_p50 = 0, decision_p99 = 0;

  void add(const totals& more) {
    flows += more.flows, new_flows += more.new_flows, packets += more.packets, bytes += more.bytes;
    latency += more.latency, measured += more.measured;
    decision_p50 = std::max(decision_p50, more.decision_p50), decision_p99 = std::max(decision_p99, more.decision_p99);
  }
  [[nodiscard]] json to_json() const {
    return {{"flows", flows},
            {"flows_per_s", new_flows},
            {"packets_per_s", packets},
            {"bytes_per_s", bytes},
            {"latency_us", measured > 0 ? json(latency / measured) : json{}},
            {"decision_p50_us", decision_p50},
            {"decision_p99_us", decision_p99}};
  }
};

/// Sums the links along a chain, as policies do.
class chain_ruler {
public:
  explicit chain_ruler(const traffic_context& context) {
    for (const auto& each : list(at(context.instances, {"instances"})))
      places_[text(at(each, {"name"}))] = text(at(each, {"node"}));
    for (const auto& each : list(at(context.links, {"links"}))) {
      const auto from = delays_.number(text(at(each, {"from"}))), to = delays_.number(text(at(each, {"to"})));
      delays_.set(from, to, static_cast<float>(number(at(each, {"delay_us"}))));
    }
  }

  /// @param chain as path accounts write it: `fw-1 > opt-2`.
  [[nodiscard]] std::optional<double> length(std::string from, const std::string& chain) const {
    double sum = 0;
    std::istringstream words{chain};
    for (std::string word; words >> word;) {
      if (word == ">" || word == "(down)")
        continue;
      const auto place = places_.find(word);
      if (place == places_.end())
        return std::nullopt;
      if (place->second != from) {
        const auto link = delays_.known_us(delays_.find(from), delays_.find(place->second));
        if (!link)
          return std::nullopt;
        sum += double{*link};
      }
      from = place->second;
    }
    return sum;
  }

private:
  std::map<std::string, std::string> places_;
  policy::delay_table delays_;
};

/// Rows by name, the one with most bytes first.
json sorted(json rows, const char* key) {
  std::stable_sort(rows.begin(), rows.end(),
                   [&](const json& a, const json& b) { return number(at(a, {key})) > number(at(b, {key})); });
  return rows;
}

/// `1.2 M`
std::string scaled(const json& value) {
  if (!value.is_number())
    return "-";
  auto shown = value.get<double>();
  constexpr const char* units[] = {"", " k", " M", " G", " T"};
  std::size_t unit = 0;
  for (; shown >= 9999.5 && unit + 1 < std::size(units); ++unit)
    shown /= 1000;
  char out[32];
  std::snprintf(out, sizeof out, shown < 10 && shown != static_cast<int>(shown) ? "%.1f%s" : "%.0f%s", shown,
                units[unit]);
  return out;
}

} // namespace

json traffic_summary(const std::vector<traffic_sample>& samples, const traffic_context& context) {
  const chain_ruler ruler{context};
  std::map<std::string, json> tenants;
  for (const auto& service : list(at(context.catalogue, {"services"})))
    tenants[text(at(service, {"name"}))] = at(service, {"tenant"});
  std::map<std::string, totals> services;
  std::map<json, std::array<double, 3>> talkers;
  std::map<json, std::string> labels;
  for (const auto& sample : samples) {
    std::map<std::string, const json*> before;
    for (const auto& path : list(at(sample.before, {"paths"})))
      before[text(at(path, {"service"})) + '/' + text(at(path, {"path"}))] = &path;
    for (const auto& path : list(at(sample.after, {"paths"}))) {
      const auto known = before.find(text(at(path, {"service"})) + '/' + text(at(path, {"path"})));
      const auto rate = [&](const char* key) {
        const auto now = number(at(path, {key})), then = known == before.end() ? 0 : number(at(*known->second, {key}));
        return (now >= then ? now - then : now) / sample.seconds; // an edge that starts again counts from 0
      };
      totals of{number(at(path, {"flows"})), rate("flows_total"), rate("packets"), rate("bytes")};
      if (const auto length = ruler.length(sample.node, text(at(path, {"chain"}))); length && of.flows > 0)
        of.latency = *length * of.flows, of.measured = of.flows;
      services[text(at(path, {"service"}))].add(of);
    }
    for (const auto& each : list(at(sample.after, {"decisions"}))) {
      totals of;
      of.decision_p50 = number(at(each, {"p50_us"}));
      of.decision_p99 = number(at(each, {"p99_us"}));
      services[text(at(each, {"service"}))].add(of);
    }
    for (const auto& each : list(at(sample.after, {"talkers"}))) {
      const json who{
          {"service", at(each, {"service"})}, {"tenant", at(each, {"tenant"})}, {"source", at(each, {"source"})}};
      if (auto label = text(at(each, {"subscriber"})); !label.empty())
        labels[who] = std::move(label);
      auto& sums = talkers[who];
      sums[0] += number(at(each, {"bytes"}));
      sums[1] += number(at(each, {"packets"}));
      sums[2] += number(at(each, {"flows"}));
    }
  }
  json out{{"services", json::array()}, {"tenants", json::array()}, {"talkers", json::array()}};
  std::map<json, totals> by_tenant;
  for (const auto& [name, sums] : services) {
    auto row = sums.to_json();
    row["service"] = name;
    row["tenant"] = tenants[name];
    by_tenant[tenants[name]].add(sums);
    out["services"].push_back(std::move(row));
  }
  for (const auto& [tenant, sums] : by_tenant) {
    auto row = sums.to_json();
    row["tenant"] = tenant;
    out["tenants"].push_back(std::move(row));
  }
  for (const auto& [who, sums] : talkers) {
    auto row = who;
    row.update({{"bytes", sums[0]}, {"packets", sums[1]}, {"flows", sums[2]}});
    if (labels.contains(who))
      row["subscriber"] = labels[who];
    out["talkers"].push_back(std::move(row));
  }
  for (const auto* key : {"services", "tenants"})
    out[key] = sorted(std::move(out[key]), "bytes_per_s");
  out["talkers"] = sorted(std::move(out["talkers"]), "bytes");
  return out;
}

std::string traffic_tables(const json& summary, std::size_t rows) {
  const auto traffic = [](const json& row) {
    return std::vector<std::string>{scaled(at(row, {"flows"})),
                                    scaled(at(row, {"flows_per_s"})),
                                    scaled(at(row, {"packets_per_s"})),
                                    scaled(at(row, {"bytes_per_s"})),
                                    scaled(at(row, {"latency_us"})),
                                    scaled(at(row, {"decision_p50_us"})) + "/" + scaled(at(row, {"decision_p99_us"}))};
  };
  const auto with = [](std::vector<std::string> first, std::vector<std::string> rest) {
    first.insert(first.end(), rest.begin(), rest.end());
    return first;
  };
  const std::vector<std::string> columns{"FLOWS", "NEW/s", "PACKETS/s", "BYTES/s", "CHAIN us", "DECISION p50/p99 us"};
  table services{with({"SERVICE", "TENANT"}, columns)}, tenants{with({"TENANT"}, columns)};
  for (const auto& row : list(at(summary, {"services"})))
    services.add(with({cell(at(row, {"service"})), cell(at(row, {"tenant"}))}, traffic(row)));
  for (const auto& row : list(at(summary, {"tenants"})))
    tenants.add(with({cell(at(row, {"tenant"}))}, traffic(row)));
  table talkers{{"TALKER", "SERVICE", "TENANT", "BYTES", "PACKETS", "ENDED FLOWS"}};
  for (const auto& row : list(at(summary, {"talkers"})))
    if (rows-- > 0)
      talkers.add(
          {cell(at(row, {"source"})) + (row.contains("subscriber") ? " (" + cell(at(row, {"subscriber"})) + ")" : ""),
           cell(at(row, {"service"})), cell(at(row, {"tenant"})), scaled(at(row, {"bytes"})),
           scaled(at(row, {"packets"})), scaled(at(row, {"flows"}))});
    else
      break;
  std::string out = services.text();
  for (const auto& more : {tenants.text(), talkers.text()})
    out += more.empty() ? more : '\n' + more;
  return out;
}

} // namespace glocal::cli
