// trace: what happens to packets of a running cluster, and what would happen to one.

#include "node/answers/sets.hpp"
#include "node/config/config.hpp"
#include "node/config/config_report.hpp"
#include "tools/glocal/answers.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/trace/foretell.hpp"
#include "tools/glocal/trace/trace_text.hpp"
#include "tools/glocal/trace/trace_view.hpp"

#include "dataplane/classify/text/rule_text.hpp"
#include "node/answers/status.hpp"
#include "tools/glocal/request_body.hpp"
#include "tools/glocal/trace/port_names.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <map>
#include <set>
#include <thread>

namespace glocal::cli {
namespace {

using namespace std::chrono_literals;

/// Between two looks at the nodes.
constexpr auto poll_interval = 200ms;
/// A packet is taken to be at its end when all nodes, asked so long after its last step came, have no other.
constexpr auto settle_time = 450ms;
/// So long an edge remembers what went into a function.
constexpr auto function_time = 2s;
/// Of one answer; a node gives no more.
constexpr std::size_t page_steps = 1000;
/// A switch that ends a trace by time needs no more.
constexpr auto end_patience = 3s;

void complain_about(const text_error& wrong, const std::string& text, const char* what) {
  complain(std::string{"the "} + what + " can't be read:\n" + shown(wrong, text));
}

/// Cluster files by the shorter of two names: from here, or absolute.
void shorten_config(api::trace_step& step) {
  if (step.config.empty())
    return;
  auto near = std::filesystem::path{step.config}.lexically_proximate(std::filesystem::current_path()).string();
  if (near.size() < step.config.size())
    step.config = std::move(near);
}

/// The bodies of the requests.
struct trace_request {
  std::string match;
  bool both_directions = false;
  std::optional<std::uint32_t> tenant;
  std::string port;
  std::uint64_t count = 0, seconds = 0;
  bool drops = false, replace = false, anywhere = false;
};
struct trace_session_request {
  std::optional<std::uint64_t> session{}, after{}, most{}, seconds{};
};
struct simulation_request {
  std::string packet;
  std::uint32_t vlan = 0, dscp = 0, ttl = 0, tcp_flags = 0;
  std::string port;
};

struct verdict_request {
  std::string packet;
  fields::json_text tenant, service, receiver_service;
};

/// Only the receiver's edge has all sets that it is in. So where the verdict says so, that edge has the last word.
void ask_receivers_edge(const node::cluster_state& state, const std::string& packet,
                        std::vector<api::trace_step>& steps) {
  if (steps.empty() || !steps.back().fields.contains("service"))
    return;
  auto forecast = steps.back();
  const verdict_request body{packet, forecast.fields["tenant"], forecast.fields["service"],
                             forecast.fields["receiver_service"]};
  auto answers = ask_nodes(state, {forecast.node}, api::packet_routes.simulate, {.body = request_body(body)});
  auto told = answers[0].body.steps.value_or(std::vector<api::trace_step>{});
  if (!answers[0].is_given())
    complain("the receiver's edge " + forecast.node +
             " was not asked whether it lets the flow in: " + answers[0].error);
  if (told.empty() || told.back().fields["result"].text != R"("dropped")")
    return;
  while (!steps.empty() && (steps.back().what == "verdict" || steps.back().what == "guard"))
    steps.pop_back();
  for (auto& each : told)
    steps.emplace_back(std::move(each)).trace = forecast.trace;
}

/// Adds who sends the packet and who gets it, as the edges that meter them say. One that is no subscriber has no step.
void name_subscribers(const node::cluster_state& state, const five_tuple& packet, std::vector<api::trace_step>& steps) {
  if (steps.size() < 2)
    return;
  const auto tenant = steps.front().fields.contains("tenant") ? steps.front().fields["tenant"].text : "0";
  for (const bool receives : {true, false}) {
    const auto beside = receives ? steps.end() - 1 : steps.begin() + 1;
    const auto edge = (receives ? steps.back() : steps.front()).node;
    const auto query = "wanted=" + query_value(to_string(receives ? packet.destination : packet.source));
    const auto answers = ask_nodes(state, {edge}, api::set_routes.metered, {query});
    const auto& all = answers[0].body.subscribers;
    const auto one = std::ranges::find(all, tenant, [](const auto& each) { return std::to_string(each.tenant); });
    if (one == all.end())
      continue;
    api::trace_step step{.trace = beside->trace, .at_ns = beside->at_ns, .node = edge, .what = "subscriber"};
    step.fields = {{"name", {fields::to_json(one->label)}}, {"receives", {fields::to_json(receives)}}};
    if (one->plan)
      step.fields["plan"] = {fields::to_json(members::plan_text(*one->plan))};
    steps.insert(beside, std::move(step));
  }
}

/// An edge whose attachment has the longest prefix of this address, or else a border; one that serves it, if any does.
std::string ingress_of(const node::cluster_state& state, const ip_address& source) {
  std::map<int, std::map<std::string, std::string>, std::greater<>> by_length;
  for (const auto config = node::load_cluster_file(state.config).value_or(node::cluster_config{});
       const auto& edge : config.nodes)
    for (const auto& attachment : edge.attachments) {
      if (attachment.is_border())
        by_length[0].emplace(edge.name, attachment.name);
      for (const auto& prefix : attachment.prefixes)
        if (prefix.contains(source))
          by_length[prefix.length].emplace(edge.name, attachment.name);
    }
  if (by_length.empty())
    return {};
  const auto& attachments = by_length.begin()->second;
  std::string out;
  for (const auto& one :
       ask_nodes(state, attachments | std::views::keys | std::ranges::to<std::vector>(), api::status_routes.status)) {
    if (const auto& edge = one.body.edge;
        one.is_given() && !(edge && std::ranges::contains(edge->standing.unusable, attachments.at(one.node),
                                                          &actors::unusable_cause::attachment)))
      return one.node;
    if (one.is_given())
      out = one.node;
  }
  return out;
}

/// A trace under way on the edges of one cluster.
class live_trace {
public:
  live_trace(const trace_options& options, const node::cluster_state& state) : options_{options}, state_{state} {}

  /// Everywhere a cursor, at `nodes` a session. Anything but `done`: it could not be started, and nothing runs.
  int start(std::vector<std::string> nodes, const filter_text& filter) {
    const auto cursors = ask_nodes(state_, state_.nodes, api::packet_routes.read_trace,
                                   {.body = fields::to_json(trace_session_request{.most = 0})});
    code_ = code_of(cursors);
    for (const auto& one : cursors)
      if (const auto& read = one.body.read; one.is_given() && read) {
        cursors_[one.node] = read->next;
        lost_before_[one.node] = read->records_lost.value_or(0);
        refused_before_[one.node] = read->ids_refused.value_or(0);
        if (read->switch_)
          with_switches_.push_back(one.node);
      }
    if (cursors_.empty()) {
      complain(code_ == done ? "cluster '" + state_.cluster + "' has no edge" : "no edge answered");
      return code_ == done ? static_cast<int>(no_match) : unreachable;
    }
    const trace_request wanted{
        .match = dataplane::to_string(filter.match),
        .both_directions = filter.both_directions,
        .tenant = filter.tenant,
        .port = filter.port,
        .count = options_.count,
        .seconds = static_cast<std::uint64_t>(options_.seconds),
        .drops = options_.drops,
        .replace = options_.replace,
        // Traced by itself an edge meets packets that come from others; else each is met at its first.
        .anywhere = !options_.at.empty()};
    // Sessions would end while those are waited for that have not answered just now.
    std::erase_if(nodes, [this](const auto& node) { return !cursors_.contains(node); });
    // First, or a switch would carry the first traced packets past its edge.
    pause_switches(wanted.seconds);
    // A port is one edge's: the others refuse the request as malformed, and trace nothing.
    constexpr int malformed = 400;
    std::string last_refusal;
    bool may_lack_port = false;
    for (const auto& one : ask_nodes(state_, nodes, api::packet_routes.start_trace, {.body = request_body(wanted)})) {
      if (one.is_given() && one.body.session) {
        sessions_[one.node] = *one.body.session;
      } else if (one.status != 0 && (last_refusal.empty() || may_lack_port)) {
        last_refusal = "node " + one.node + ": " + one.error;
        may_lack_port = !filter.port.empty() && one.status == malformed;
      }
    }
    if (!last_refusal.empty() && !(may_lack_port && !sessions_.empty())) {
      complain(last_refusal);
      stop();
      return may_lack_port ? usage : failed;
    }
    if (sessions_.empty()) {
      complain("none of the selected nodes is a reachable edge");
      stop();
      return code_ == done ? static_cast<int>(no_match) : unreachable;
    }
    return done;
  }

  /// Reads until the limit, the time, or a signal; prints packets as they end.
  void run() {
    const auto begin = std::chrono::steady_clock::now();
    const auto end = begin + std::chrono::duration<double>{options_.seconds};
    while (!was_interrupted() && std::cout) {
      read();
      if (settle(false) >= options_.count) {
        ended_because_ = "limit reached";
        break;
      }
      if (running_ == 0 && met() == 0)
        break;
      const auto now = std::chrono::steady_clock::now();
      // Every session has ended and what was met has settled.
      if (running_ == 0 && printed_ == met())
        break;
      if (now >= end + end_patience)
        break;
      std::this_thread::sleep_for(poll_interval);
    }
    stop();
    if (was_interrupted())
      ended_because_ = "interrupted";
    read();
    settle(true);
  }

  [[nodiscard]] int report() {
    if (options_.format == output::json)
      std::cout << printed_json(
          trace_report{packets_, ended_because_, missed_ + total(lost_), total(refused_), boots_.size() > 1});
    std::cout.flush();
    if (!ended_because_.empty())
      std::cerr << ended_because_ << ": " << packets_.size() << (options_.drops ? " dropped" : "") << " packet"
                << (packets_.size() == 1 ? "" : "s") << "\n";
    if (missed_ > 0)
      complain(std::to_string(missed_) +
               " trace steps were overwritten before they could be read; trace fewer packets at once");
    if (const auto lost = total(lost_); lost > 0)
      complain(std::to_string(lost) +
               " trace steps were lost because an edge's trace buffer was full; trace fewer packets at once");
    if (const auto refused = total(refused_); refused > 0)
      complain(std::to_string(refused) +
               " times an edge did not trace a packet from another edge: its rate limit was reached");
    if (boots_.size() > 1)
      complain("the nodes run on several machines: times come from their wall clocks, which may disagree");
    if (was_interrupted())
      return interrupted;
    if (code_ != done)
      return code_;
    return packets_.empty() ? no_match : done;
  }

private:
  using clock = std::chrono::steady_clock;

  /// Ids begin with their session's prefix: packets of other people's traces are not shown.
  [[nodiscard]] bool is_ours(const api::trace_step& step) const {
    const auto id = std::strtoull(step.trace.c_str(), nullptr, 16) >> 24;
    return std::any_of(sessions_.begin(), sessions_.end(),
                       [&](const auto& session) { return (session.second & 0xff'ffff) == id; });
  }

  static std::uint64_t total(const std::map<std::string, std::uint64_t>& of) {
    std::uint64_t sum = 0;
    for (const auto& [node, count] : of)
      sum += count;
    return sum;
  }

  void read() {
    running_ = 0;
    request sent;
    for (const auto& [node, cursor] : cursors_) {
      trace_session_request body{.after = cursor, .most = page_steps};
      if (const auto session = sessions_.find(node); session != sessions_.end())
        body.session = session->second;
      sent.own_bodies[node] = fields::to_json(body);
    }
    const auto began = clock::now();
    bool has_more = false;
    for (const auto& one : tell_each(state_, api::packet_routes.read_trace, sent)) {
      const auto& node = one.node;
      const auto session = sessions_.find(node);
      if (!one.is_given() || !one.body.read) {
        if (code_ == done && !was_interrupted())
          complain("node " + node + " does not answer any more: " + one.error);
        code_ = partial;
        cursors_.erase(node);
        continue;
      }
      const auto& page = *one.body.read;
      take(page, node);
      has_more |= page.steps.size() >= page_steps;
      if (session == sessions_.end())
        continue;
      const bool is_replaced = page.session.id != session->second;
      if (!is_replaced && page.session.running)
        ++running_;
      else if (ended_because_.empty())
        ended_because_ = is_replaced ? "another trace replaced this one" : page.session.ended_because;
    }
    if (!has_more)
      read_until_ = began;
  }

  void take(const api::traced_steps& page, const std::string& node) {
    missed_ += page.missed;
    cursors_[node] = page.next;
    boots_.insert(page.clock.boot);
    // Since the trace began; what an edge counted before a restart does not count.
    const auto since = [](std::uint64_t now, std::uint64_t then) { return now > then ? now - then : 0; };
    lost_[node] = since(page.records_lost.value_or(0), lost_before_[node]);
    refused_[node] = since(page.ids_refused.value_or(0), refused_before_[node]);
    const auto to_wall =
        static_cast<std::int64_t>(page.clock.unix_ns) - static_cast<std::int64_t>(page.clock.monotonic_ns);
    for (auto step : page.steps) {
      if (!is_ours(step))
        continue;
      step.t_ns = static_cast<std::int64_t>(step.at_ns.value_or(0)) + to_wall;
      shorten_config(step);
      auto& its = seen_[step.trace];
      its.last = clock::now();
      its.steps.push_back(std::move(step));
    }
  }

  [[nodiscard]] std::size_t met() const {
    return static_cast<std::size_t>(
        std::count_if(seen_.begin(), seen_.end(), [&](const auto& each) { return counts(each.second.steps); }));
  }
  [[nodiscard]] bool counts(const std::vector<api::trace_step>& steps) const {
    return !options_.drops || std::ranges::contains(steps, "dropped", &api::trace_step::what);
  }

  static bool may_go_on(const api::traced_packet& traced, clock::duration silence) {
    const auto& result = traced.outcome.result;
    return result == "held" || result == "waiting" || (result == "in function" && silence < function_time);
  }

  /// Prints packets that are at their end, the first met first. @return packets printed so far.
  std::size_t settle(bool all) {
    std::vector<api::traced_packet> ready;
    for (auto& [trace, packet] : seen_) {
      if (packet.is_printed || !counts(packet.steps) || (!all && read_until_ - packet.last < settle_time))
        continue;
      auto steps = packet.steps;
      // One kernel, one monotonic clock; else the wall clock has to do.
      if (boots_.size() <= 1)
        for (auto& step : steps)
          step.t_ns = static_cast<std::int64_t>(step.at_ns.value_or(0));
      for (auto& one : traced_packets(std::move(steps)))
        if (all || !may_go_on(one, read_until_ - packet.last)) {
          packet.is_printed = true;
          if (read_until_ - packet.last >= function_time)
            blame_function(one);
          ready.push_back(std::move(one));
        }
    }
    std::ranges::stable_sort(ready, {}, [](const auto& each) { return each.steps.front().t_ns; });
    for (auto& one : ready) {
      if (printed_ >= options_.count)
        break;
      ++printed_;
      if (options_.format == output::table)
        std::cout << (printed_ > 1 ? "\n" : "") << packet_tree(one) << std::flush;
      packets_.push_back(std::move(one));
    }
    return printed_;
  }

  void stop() {
    request sent;
    for (const auto& [node, session] : sessions_)
      sent.own_bodies[node] = fields::to_json(trace_session_request{session});
    (void)tell_each(state_, api::packet_routes.stop_trace, sent);
    pause_switches(0);
  }

  void pause_switches(std::uint64_t seconds) {
    if (!with_switches_.empty())
      (void)ask_nodes(state_, with_switches_, api::packet_routes.pause_switch,
                      {.body = fields::to_json(trace_session_request{.seconds = seconds})});
  }

  struct packet {
    /// With `t_ns` by the wall clock.
    std::vector<api::trace_step> steps;
    clock::time_point last;
    bool is_printed = false;
  };

  const trace_options& options_;
  const node::cluster_state& state_;
  std::vector<std::string> with_switches_;
  int code_ = done;
  std::map<std::string, std::uint64_t> cursors_, sessions_;
  /// Counters of edges: before the trace, and since it began.
  std::map<std::string, std::uint64_t> lost_before_, refused_before_, lost_, refused_;
  std::map<std::string, packet> seen_;
  /// No node has an earlier step that was not read.
  clock::time_point read_until_;
  std::set<std::string> boots_;
  std::vector<api::traced_packet> packets_;
  std::size_t running_ = 0, printed_ = 0;
  std::uint64_t missed_ = 0;
  std::string ended_because_;
};

} // namespace

int trace_live(const trace_options& options, const std::string& text) {
  const auto filter = parse_filter(text);
  if (!filter) {
    complain_about(filter.error(), text, "filter");
    return usage;
  }
  const auto found = find_running(options.cluster);
  if (!found.state)
    return found.code;
  const auto nodes = nodes_meant(*found.state, options.at);
  if (!nodes)
    return no_match;
  if (complain_of_unknown_port(*found.state, *nodes, filter->port))
    return usage;
  watch_signals();
  live_trace trace{options, *found.state};
  if (const auto code = trace.start(*nodes, *filter); code != done)
    return code;
  std::cerr << "tracing " << (options.drops ? "drops" : "packets") << ": at most " << options.count << ", for "
            << options.seconds << " s\n";
  trace.run();
  return trace.report();
}

std::optional<simulated_packet> foretell(const trace_options& options, const std::string& text, int& code) {
  const auto stop = [&](int why) {
    code = why;
    return std::nullopt;
  };
  const auto packet = parse_packet(text);
  if (!packet) {
    complain_about(packet.error(), text, "packet");
    return stop(usage);
  }
  const auto found = find_running(options.cluster);
  if (!found.state)
    return stop(found.code);
  const auto edge = options.at.empty() ? ingress_of(*found.state, packet->tuple.source) : options.at;
  if (edge.empty()) {
    complain("no edge that answers has the packet's source; name its ingress edge with --at");
    return stop(usage);
  }
  const auto nodes = nodes_meant(*found.state, edge);
  if (!nodes)
    return stop(no_match);
  if (complain_of_unknown_port(*found.state, *nodes, options.port))
    return stop(usage);
  const simulation_request body{to_string(packet->tuple), packet->vlan, packet->dscp, packet->ttl,
                                packet->tcp_flags,        options.port};
  auto answers = ask_nodes(*found.state, *nodes, api::packet_routes.simulate, {.body = request_body(body)});
  if (const auto reached = code_of(answers); reached != done)
    return stop(reached);
  if (!answers[0].is_given()) {
    complain("node " + edge + ": " + answers[0].error);
    return stop(failed);
  }
  auto& steps = answers[0].body.steps;
  if (!steps) {
    complain("node " + edge + " is not an edge");
    return stop(no_match);
  }
  ask_receivers_edge(*found.state, body.packet, *steps);
  name_subscribers(*found.state, packet->tuple, *steps);
  std::ranges::for_each(*steps, shorten_config);
  code = done;
  return simulated_packet{edge, body.packet, std::move(*steps)};
}

int trace_simulate(const trace_options& options, const std::string& text) {
  int code = done;
  const auto told = foretell(options, text, code);
  if (told)
    std::cout << (options.format == output::json ? printed_json(*told) : simulated_tree(told->steps));
  return code;
}

} // namespace glocal::cli
