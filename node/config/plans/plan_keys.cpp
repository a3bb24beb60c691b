// The keys of a fault plan, and with them its reading and writing.

#include "node/config/link_quality_keys.hpp"
#include "node/config/plans/plan_check.hpp"

#include <array>

namespace glocal::node {
namespace grammar {
namespace {

using namespace std::chrono_literals;

constexpr auto longest_plan = 24h;

/// A key that says of which kind a mapping is, and sets the member `which`. It is written only for that kind.
template <class Owner, class Kind, class Member>
key<Owner> kind_key(Kind kind, Member Owner::* which, const syntax<Member>& how, std::string help) {
  auto out = member<Owner>(which, how);
  out.read = [kind, read = out.read](const yaml_field& in, Owner& into) {
    if (into.kind != Kind::none)
      return in.error(node::quoted(in.key) + " stands beside " + node::quoted(to_string(into.kind)),
                      "give each an entry of its own");
    into.kind = kind;
    read(in, into);
  };
  out.write = [kind, write = out.write](const Owner& from) { return from.kind == kind ? write(from) : json{}; };
  return {to_string(kind), std::move(out), std::move(help)};
}

/// A mapping whose first `kinds` rows are made by kind_key, and which has one of them.
template <class T>
syntax<T> mapping_of_kinds(std::string_view id, const std::string& what, std::size_t kinds, std::vector<key<T>> rows) {
  std::string choices, words;
  for (std::size_t i = 0; i < kinds; ++i) {
    choices.append(i == 0 ? "" : ", ").append(R"({"required": [")").append(rows[i].description.name).append("\"]}");
    words.append(i == 0 ? "" : ", ").append(rows[i].description.name);
  }
  return mapping<T>(id, what, std::move(rows), R"("oneOf": [)" + choices + "]")
      .checked([what, words](const yaml_field& in, T& out) {
        if (in.is_map() && out.kind == decltype(out.kind)::none)
          in.error(what + " does not say what it is", "add one of the keys " + words);
      });
}

syntax<std::vector<std::string>> targets() {
  auto out = non_empty(one_or_list_of(text()), "the list names nothing", "name a target");
  out.write = [](const std::vector<std::string>& from) { return from.size() == 1 ? json(from.front()) : json(from); };
  return out;
}

const syntax<fault>& step_keys() {
  using self = fault;
  using enum fault_kind;
  const auto kind = [](fault_kind which, const char* help) { return kind_key(which, &self::targets, targets(), help); };
  static const auto all = mapping_of_kinds<self>(
      "step", "a step", fault_kinds().size(),
      with_link_quality<self>({
          kind(kill, "Nodes that crash, and start again when the fault ends."),
          kind(pause, "Nodes that freeze."),
          kind(partition, "The nodes of one side."),
          kind(link, "Nodes whose link gets worse, or goes down."),
          kind(disk, "Store nodes whose disk is slow, fails or is full."),
          kind(vnf, "Instances that die, swallow packets or are slow."),
          kind(actor, "An actor that is killed or stalls."),
          kind(drain, "Edges that hand their traffic to others, as for maintenance."),
          {"at", &self::at, duration(0ms, longest_plan), "When it begins."},
          {"for", &self::lasts, optional_of(duration(0ms, longest_plan)), "How long it lasts.",
           if_absent("to the end of the plan")},
          {"from", &self::others, targets(), "The other side of a partition.", if_absent("all other nodes")},
          {"node", &self::node, text(), "The node of an actor, if several have one of that name."},
          {"network", &self::network, name(),
           "`management` or `underlay`; `both` for a partition; an attachment for a link."},
          {"mode", &self::mode, keyword({"kill", "stall", "slow", "fail", "full", "swallow"}),
           "What happens to a disk, a function or an actor."},
          {"one_way", &self::is_one_way, boolean(), "Only what the first side of a partition sends is lost."},
          {"flap", &self::flap, duration(10ms, 1h), "A partition holds and heals by turns, each for so long."},
          {"down", &self::is_down, boolean(), "The link loses its carrier."},
          {"duplicate", &self::quality, member<link_quality>(&link_quality::duplicate_ppm, percentage()),
           "Frames that arrive twice."},
      }));
  return all;
}

const syntax<plan_traffic>& traffic_keys() {
  using self = plan_traffic;
  using enum traffic_kind;
  const auto to_port = [](traffic_kind which, const char* help) {
    return kind_key(which, &self::destination,
                    parsed_by(&yaml_reader::control_endpoint, text_matching("address:port", ".+:[0-9]{1,5}")), help);
  };
  static const auto all = mapping_of_kinds<self>(
      "traffic", "traffic", 5,
      {
          kind_key(http, &self::text, text(), "A URL, fetched over a new connection each time."),
          to_port(download, "Endless downloads, from a server that the plan runs there."),
          to_port(udp, "Datagrams, which a server that the plan runs there sends back."),
          kind_key(store, &self::text, keyword({"user"}), "Clients that write and read rows of this table."),
          to_port(never, "Probes to an address and port at which nothing may arrive."),
          {"name", &self::name, name(), "Its name in the results.", required},
          {"from", &self::from, name(), "The host of the lab that sends it.", if_absent("this machine")},
          {"to", &self::to, name(), "The host of the lab that receives it.", if_absent("the one with that address")},
          {"protocol", &self::protocol, keyword({"tcp", "udp"}), "Of the probes."},
          {"rate", &self::rate, number(1, 10'000), "Requests a second; for each download, blocks of 1,000 bytes."},
          {"connections", &self::connections, number(1, 20'000), "Downloads, UDP streams or store clients.",
           if_absent("1, or 8 store clients")},
          {"timeout", &self::timeout, duration(10ms, 10s),
           "A request without a reply, or a silent download, has then failed.",
           if_absent("10s for `download`, 3s for `http`, else 1s")},
      });
  return all;
}

syntax<plan_expectations> expect_keys() {
  using self = plan_expectations;
  const auto time = optional_of(duration(1ms, longest_plan));
  const auto count = optional_of(number(0, 1'000'000'000));
  const auto yes = optional_of(boolean().checked([](const yaml_field& in, bool& out) {
    if (in.is_word("false") && !out)
      in.error("only 'true' can be expected", "remove the key");
  }));
  return mapping<self>(
      "expect", "",
      {
          {"longest_outage", &self::longest_outage, time, "Of any traffic: the longest time without a success."},
          {"recovery", &self::recovery, time, "From a fault's end until the cluster is whole and nothing fails."},
          {"lost_writes", &self::lost_writes, count, "Acknowledged rows that are not there at the end."},
          {"reset_connections", &self::reset_connections, count,
           "Connections that were reset, cut short, corrupted or silent."},
          {"failed_requests", &self::failed_requests, count, "Requests and datagrams without a good reply in time."},
          {"forbidden_packets", &self::forbidden_packets, count, "Packets that arrived where `never` forbids it."},
          {"linearizable", &self::linearizable, yes, "One copy of the store could have given all the replies."},
          {"one_chain_per_flow", &self::one_chain_per_flow, yes,
           "At the end, both directions of a flow cross the instances that the store names."},
      });
}

const syntax<fault_plan>& plan_keys() {
  using self = fault_plan;
  static const auto all = [] {
    std::vector<std::pair<std::string_view, fault_kind>> kinds;
    for (const auto each : fault_kinds())
      kinds.emplace_back(to_string(each), each);
    const auto drawn = mapping<random_faults>(
        "random", "",
        {
            {"seed", &random_faults::seed, optional_of(number<std::uint64_t>(0, ~std::uint64_t{0})),
             "The same seed draws the same steps.", if_absent("a new one each time")},
            {"kinds", &random_faults::kinds, one_or_list_of(choice(kinds)), "Of faults.", if_absent("all")},
        });
    return mapping<self>(
        "plan", "a plan",
        {
            {"traffic", &self::traffic, list_of(traffic_keys()).with_schema(items_between(0, max_plan_traffic)),
             "What is sent and measured all the while."},
            {"steps", &self::steps, list_of(step_keys()).with_schema(items_between(0, max_plan_steps)), "The faults."},
            {"random", &self::random, optional_of(drawn), "Draws the steps, one fault at a time."},
            {"duration", &self::duration, duration(1s, longest_plan), "How long it runs.", required},
            {"expect", &self::expect, expect_keys(), "Upper bounds; if one is exceeded, the run fails."},
        });
  }();
  return all;
}

/// Bytes that are no UTF-8 become U+FFFD.
std::string one_line(const json& value) {
  return value.dump(-1, ' ', false, json::error_handler_t::replace);
}

/// YAML's flow style, with quotes only where they are needed.
std::string flow_text(const json& value) {
  if (value.is_string()) {
    const auto& word = value.get_ref<const std::string&>();
    return is_name(word) && word != "null" ? word : one_line(value);
  }
  if (!value.is_structured())
    return value.dump();
  std::string out;
  for (const auto& each : value.items())
    out.append(out.empty() ? "" : ", ")
        .append(value.is_object() ? each.key() + ": " : "")
        .append(flow_text(each.value()));
  return value.is_object() ? "{" + out + "}" : "[" + out + "]";
}

/// Reads `text` by `how`, and then checks it if all of it could be read.
template <class T, class Check>
expected<T, std::vector<diagnostic>> load_by(const syntax<T>& how, std::string_view text, const std::string& file,
                                             const Check& check) {
  const auto tree = parse_yaml(text, file);
  if (!tree)
    return unexpected{std::vector{tree.error()}};
  config_report report{*tree, file};
  yaml_reader reader{*tree, report};
  T out;
  how.read({reader, tree->root(), {}}, out);
  if (report.empty())
    check(out, report);
  if (!report.empty())
    return unexpected{report.take()};
  return out;
}

template <class T>
expected<T, std::string> with_first_error(expected<T, std::vector<diagnostic>> loaded) {
  if (loaded)
    return std::move(*loaded);
  const auto& first = loaded.error().front();
  return unexpected{first.message + (first.suggestion.empty() ? "" : "; " + first.suggestion)};
}

} // namespace
} // namespace grammar

std::string_view to_string(traffic_kind kind) noexcept {
  constexpr std::array<std::string_view, 6> names{"", "http", "download", "udp", "store", "never"};
  return names[static_cast<std::size_t>(kind)];
}

std::uint32_t plan_traffic::streams() const noexcept {
  return connections != 0 ? connections : kind == traffic_kind::store ? 8 : 1;
}

std::chrono::milliseconds plan_traffic::time_limit() const noexcept {
  // A lost SYN is sent again after 1 s.
  return timeout.count() != 0 ? timeout
                              : std::chrono::seconds{kind == traffic_kind::download ? 10
                                                     : kind == traffic_kind::http   ? 3
                                                                                    : 1};
}

expected<fault_plan, std::vector<diagnostic>> load_plan(std::string_view text, const std::string& file,
                                                        const cluster_facts& facts, std::optional<std::uint64_t> seed) {
  return grammar::load_by(grammar::plan_keys(), text, file,
                          [&](fault_plan& plan, config_report& report) { settle_plan(plan, facts, seed, report); });
}

expected<fault, std::string> load_fault(std::string_view text, const cluster_facts& facts) {
  return grammar::with_first_error(
      grammar::load_by(grammar::step_keys(), text, {},
                       [&](const fault& what, config_report& report) { check_fault(what, facts, {}, report); }));
}

expected<plan_traffic, std::string> load_traffic(std::string_view text) {
  return grammar::with_first_error(
      grammar::load_by(grammar::traffic_keys(), text, {}, [](const plan_traffic&, const config_report&) {}));
}

std::string to_yaml(const fault_plan& plan) {
  auto written = grammar::plan_keys().write(plan);
  written.erase("random");
  std::string out;
  for (const auto& each : written.items()) {
    out += each.key() + ":";
    if (each.value().is_array())
      for (const auto& entry : each.value())
        out += "\n  - " + grammar::flow_text(entry);
    else
      out += " " + grammar::flow_text(each.value());
    out += '\n';
  }
  return out;
}

std::string to_json_text(const fault& what) {
  return grammar::one_line(grammar::step_keys().write(what));
}

std::string to_json_text(const plan_traffic& what) {
  return grammar::one_line(grammar::traffic_keys().write(what));
}

std::string describe(const fault& what) {
  const auto written = grammar::step_keys().write(what);
  std::string out;
  for (const auto& each : written.items()) {
    if (each.key() == "at" || each.key() == "for")
      continue;
    out.append(out.empty() ? "" : ", ").append(each.key() == "mode" ? "" : each.key());
    if (!each.value().is_boolean())
      out.append(each.key() == "mode" ? "" : " ")
          .append(each.value().is_string() ? each.value().get<std::string>() : grammar::flow_text(each.value()));
  }
  return out;
}

const grammar::table_description& plan_file_keys() {
  return *grammar::plan_keys().description.tables.front();
}

} // namespace glocal::node
