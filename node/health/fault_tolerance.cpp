#include "node/health/fault_tolerance.hpp"

#include "node/health/json_fields.hpp"

#include <algorithm>
#include <limits>
#include <set>

namespace glocal::node {
namespace {

using node_statuses = std::map<std::string, nlohmann::json>;

/// What may still fail of one part of the store, and why no more.
struct margin {
  std::uint64_t failures = std::numeric_limits<std::uint64_t>::max();
  std::string why{};
};

/// Who is connected to whom. A node that is cut off still answers on its socket, and may take itself for a primary.
std::set<std::pair<std::string, std::string>> links_of(const node_statuses& statuses) {
  std::set<std::pair<std::string, std::string>> out;
  for (const auto& [node, status] : statuses) {
    out.emplace(node, node);
    for (const auto& peer : list(at(status, {"peers"})))
      if (at(peer, {"state"}) == "up")
        out.emplace(node, cell(at(peer, {"node"})));
  }
  return out;
}

margin margin_of_register(const node_statuses& statuses) {
  std::uint64_t members = 0, serving = 0;
  bool answers = false;
  for (const auto& [node, status] : statuses) {
    const auto& way = at(status, {"store", "register"});
    if (const auto what = cell(at(way, {"what"})); what.starts_with("embedded"))
      return {0, "the register is " + what};
    members = std::max<std::uint64_t>(members, list(at(way, {"members"})).size());
    serving += at(way, {"member_serves"}) == true ? 1 : 0;
    answers |= at(way, {"answers"}) == true;
  }
  if (members == 0)
    return answers ? margin{} : margin{0, "the register's etcd does not answer"};
  const auto quorum = members / 2 + 1;
  return {serving - std::min(serving, quorum),
          std::to_string(serving) + " of the register's " + std::to_string(members) + " etcd members serve"};
}

/// Flows go on without these roles, so they are named and not counted.
std::string roles_without_standby(const node_statuses& statuses) {
  const auto count = [&](const char* role) {
    return std::ranges::count_if(statuses, [&](const auto& each) { return at(each.second, {role}).is_object(); });
  };
  const auto manos = count("mano");
  return std::string{manos == 0   ? "; no MANO answers"
                     : manos == 1 ? "; the MANO has no standby"
                                  : ""} +
         (count("lisp") == 1 ? "; there is only one Map-Server" : "");
}

fault_tolerance unknown_tolerance(const std::string& why) {
  return {true, std::nullopt, "failures tolerated: unknown (" + why + ")"};
}

fault_tolerance no_service(const std::string& why) {
  return {false, 0, "cannot serve: " + why};
}

} // namespace

fault_tolerance judge_tolerance(const store_health& store, const node_statuses& statuses) {
  const auto links = links_of(statuses);
  for (const auto& node : store.nodes)
    if (!node.reachable && std::ranges::any_of(links, [&](const auto& link) { return link.second == node.name; }))
      return unknown_tolerance(node.name + " runs, but does not answer this command");
  if (std::ranges::none_of(store.nodes, &node_health::reachable))
    return store.nodes.empty() || statuses.empty() ? unknown_tolerance("no store node answers")
                                                   : no_service("no store node answers");
  if (!store.etcd.empty())
    return store.is_available() ? unknown_tolerance("that depends on the " + store.etcd)
                                : no_service("no store node reaches the " + store.etcd);
  if (store.slots.empty())
    return unknown_tolerance("no store node reports its slots");

  // A write needs two copies, and waits for every member of its slot.
  const auto needed = std::min<std::uint64_t>(store.copies, 2);
  std::uint64_t stopped = 0, fewest = std::numeric_limits<std::uint64_t>::max();
  for (const auto& slot : store.slots) {
    const auto is_linked = [&](const std::string& member) { return links.contains({slot.primary, member}); };
    if (slot.primary.empty() || slot.in_sync.size() < needed || !std::ranges::all_of(slot.in_sync, is_linked))
      ++stopped;
    fewest = std::min<std::uint64_t>(fewest, slot.in_sync.size());
  }
  if (stopped > 0)
    return no_service(std::to_string(stopped) + " of " + std::to_string(store.slots.size()) +
                      " slots take no writes; see 'glocal store status'");

  const margin of_slots{fewest - needed, "slots have " + std::to_string(fewest) + (fewest == 1 ? " copy" : " copies")};
  const auto of_register = margin_of_register(statuses);
  const auto failures = std::min(of_slots.failures, of_register.failures);
  std::string why = of_slots.failures == failures ? of_slots.why : "";
  if (of_register.failures == failures || of_register.why.empty())
    why += (why.empty() ? "" : "; ") + (of_register.why.empty() ? "your etcd is not counted" : of_register.why);
  return {true, failures,
          "tolerates " + std::to_string(failures) + (failures == 1 ? " failure" : " failures") + " of store nodes (" +
              why + ")" + roles_without_standby(statuses)};
}

bool is_suspected(const nlohmann::json& peer) {
  // As runtime/transport/suspicion.hpp counts; the nodes say so to those who subscribe from the same level on.
  constexpr double probably_gone = 8;
  const auto& level = at(peer, {"suspicion"});
  return level.is_number() && level.get<double>() >= probably_gone;
}

} // namespace glocal::node
