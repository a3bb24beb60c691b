#include "node/daemon/etcd_command.hpp"

#include "base/escape.hpp"

#include <nlohmann/json.hpp>
#include <spdlog/fmt/fmt.h>

#include <algorithm>

namespace glocal::node {
namespace {

/// Half of etcd's election time-out, so that a new leader is there when backups take over, 0.9 s after their primary
/// went quiet. Heartbeats are most of an idle member's work, and etcd allows no fewer than five in that time.
constexpr auto heartbeat_ms = "100", election_timeout_ms = "500";
/// A request that reaches a frozen member, or is passed to a lost leader, is made again elsewhere after so long.
constexpr std::chrono::milliseconds attempt_timeout{300};
/// A revision has up to 100 views of some 300 bytes, and their history is of no use: 30 MB at most, of a quota of 2 GB.
/// The same number bounds the log that a member keeps in memory.
constexpr auto kept_revisions = "1000";

std::string member_url(const store::managed_etcd& etcd, const store::etcd_member& member, bool for_peers) {
  return fmt::format("http{}://{}:{}", etcd.uses_tls() ? "s" : "", member.host, member.port + (for_peers ? 1 : 0));
}

std::string text_in(const nlohmann::json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string{};
}

} // namespace

etcd_files::etcd_files(const std::filesystem::path& root, std::uint64_t id)
    : directory{root / fmt::format("{:016x}", id)}, data{directory / "data"}, log{data / "member" / "wal"},
      authority{directory / "ca.crt"}, certificate{directory / "etcd.crt"}, key{directory / "etcd.key"} {}

etcd_invocation member_command(const store::managed_etcd& etcd, const store::etcd_member& self, const etcd_files& files,
                               etcd_version version) {
  etcd_invocation out{{"etcd"}, {}};
  const auto add = [&](std::string_view flag, std::string_view value) {
    out.argv.push_back(fmt::format("--{}={}", flag, value));
  };
  std::vector<std::string> members;
  members.reserve(etcd.members.size());
  for (const auto& member : etcd.members)
    members.push_back(member.node + "=" + member_url(etcd, member, true));
  add("name", self.node);
  add("data-dir", files.data.string());
  add("listen-client-urls", member_url(etcd, self, false));
  add("advertise-client-urls", member_url(etcd, self, false));
  add("listen-peer-urls", member_url(etcd, self, true));
  add("initial-advertise-peer-urls", member_url(etcd, self, true));
  add("initial-cluster", fmt::format("{}", fmt::join(members, ",")));
  // Its cluster id comes from this, so members of an earlier etcd at the same ports are refused.
  add("initial-cluster-token", files.directory.filename().string());
  add("heartbeat-interval", heartbeat_ms);
  add("election-timeout", election_timeout_ms);
  add("pre-vote", "true"); // a member that comes back deposes no leader
  add("auto-compaction-mode", "revision");
  add("auto-compaction-retention", kept_revisions);
  add("log-outputs", "stderr");
  add("log-level", "error");
  if (version < etcd_version{3, 5})
    add("logger", "zap");
  // Not as a flag: 3.6 has announced its removal, and an unknown flag is fatal where an unknown variable is not.
  out.environment.push_back(fmt::format("ETCD_SNAPSHOT_COUNT={}", kept_revisions));
  if (!etcd.uses_tls())
    return out;
  for (const std::string side : {"", "peer-"}) {
    add(side + "trusted-ca-file", files.authority.string());
    add(side + "cert-file", files.certificate.string());
    add(side + "key-file", files.key.string());
    add(side + "client-cert-auth", "true");
  }
  // The key admits a peer, whichever of its machine's addresses it comes from.
  add(std::string{version < etcd_version{3, 6} ? "experimental-" : ""} + "peer-skip-client-san-verification", "true");
  return out;
}

store::etcd_settings client_settings(const store::managed_etcd& etcd, const store::node_name& node,
                                     const etcd_files& files) {
  store::etcd_settings out;
  for (const auto& member : etcd.members)
    out.endpoints.insert(member.node == node ? out.endpoints.begin() : out.endpoints.end(),
                         member_url(etcd, member, false));
  out.attempt_timeout = attempt_timeout;
  if (etcd.uses_tls())
    out.access = {files.authority.string(), files.certificate.string(), files.key.string(), {}, {}};
  return out;
}

member_status read_member_status(std::string_view body) {
  const auto answer = nlohmann::json::parse(body, nullptr, false);
  if (!answer.is_object())
    return {};
  const auto leader = text_in(answer, "leader");
  const auto errors = answer.find("errors");
  const auto is_alarm = [](const nlohmann::json& error) {
    return error.is_string() && error.get_ref<const std::string&>().find("alarm:") != std::string::npos;
  };
  return {!leader.empty() && leader != "0", errors != answer.end() && std::ranges::any_of(*errors, is_alarm)};
}

std::string last_words(std::string_view output) {
  constexpr std::size_t longest = 300;
  std::string said;
  // A panic's stack follows its last record. Without any record, what a flag's parser says comes first.
  for (bool is_first = true; !output.empty(); is_first = false) {
    const auto line = output.substr(0, output.find('\n'));
    output.remove_prefix(std::min(line.size() + 1, output.size()));
    if (const auto record = nlohmann::json::parse(line, nullptr, false); record.is_object()) {
      const auto error = text_in(record, "error");
      said = error.empty() ? text_in(record, "msg") : error;
    } else if (is_first || line.starts_with("panic: ")) {
      said = line;
    }
  }
  std::string out;
  append_escaped(out, std::string_view{said}.substr(0, longest), escape_quotes::no);
  return out;
}

} // namespace glocal::node
