#include "tools/glocal/trace/trace_view.hpp"

#include "base/fields/json.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <optional>
#include <vector>

namespace glocal::cli {

namespace {

using api::trace_step;
using trace_steps = std::vector<trace_step>;

template <class T>
std::optional<T> field_as(const trace_step& step, const std::string& field) {
  const auto found = step.fields.find(field);
  return found == step.fields.end() ? std::nullopt
                                    : fields::from_json<std::optional<T>>(found->second.text).value_or(std::nullopt);
}

/// As a table's cell has it; empty for a field that is not there.
std::string field_text(const trace_step& step, const std::string& field) {
  if (auto text = field_as<std::string>(step, field))
    return std::move(*text);
  if (const auto whole = field_as<std::uint64_t>(step, field))
    return cell_of(*whole);
  if (const auto real = field_as<double>(step, field))
    return cell_of(*real);
  const auto flag = field_as<bool>(step, field);
  return flag ? cell_of(*flag) : "";
}

bool is_true(const trace_step& step, const char* field) {
  return field_as<bool>(step, field).value_or(false);
}

std::int64_t time_of(const trace_step& step) {
  return step.t_ns.value_or(0);
}

std::string microseconds(double us) {
  char out[32];
  if (us >= 10'000)
    std::snprintf(out, sizeof out, "%.1f ms", us / 1e3);
  else if (us >= 1'000)
    std::snprintf(out, sizeof out, "%.2f ms", us / 1e3);
  else
    std::snprintf(out, sizeof out, "%.1f us", us);
  return out;
}

std::string microseconds_of(const trace_step& step, const char* field) {
  return field_as<double>(step, field).transform(microseconds).value_or("?");
}

std::string seconds(double value) {
  char out[32];
  std::snprintf(out, sizeof out, value < 10 ? "%.2f s" : "%.0f s", value);
  return out;
}

/// A list of what is there.
class words {
public:
  words& add(const std::string& word) {
    if (!word.empty())
      out_ += (out_.empty() ? "" : ", ") + word;
    return *this;
  }
  words& add(const char* before, const std::string& value) { return value.empty() ? *this : add(before + value); }
  [[nodiscard]] const std::string& done() const { return out_; }

private:
  std::string out_;
};

std::string rule_words(const trace_step& step) {
  const auto service = field_text(step, "service");
  words out;
  out.add(service.empty() ? "of a removed service (cookie " + field_text(step, "cookie") + ")"
                          : service + (field_text(step, "rule").empty() ? "" : " #" + field_text(step, "rule")));
  out.add(step.config)
      .add(field_text(step, "match"))
      .add(field_text(step, "sets"))
      .add("priority ", field_text(step, "priority"));
  const auto action = field_text(step, "action");
  return out.done() + ": " + (action == "reply" ? "reply, to be looked up" : action);
}

std::string put_words(const trace_step& step) {
  const auto result = field_text(step, "result");
  words out;
  if (result == "won")
    out.add("won").add("path ", field_text(step, "path"));
  else if (result == "lost")
    out.add("lost to " + field_text(step, "decided_by") + ", whose path is adopted: " + field_text(step, "path"));
  else
    out.add("failed: " + result);
  return out.add("version ", field_text(step, "version"))
      .add("round trip ", microseconds_of(step, "round_trip_us"))
      .done();
}

std::string store_words(const trace_step& step) {
  if (!field_text(step, "error").empty())
    return "the store does not answer: " + field_text(step, "error");
  if (!is_true(step, "in_store"))
    return step.what == "store" ? "the flow is not in the store: put-if-absent would win"
                                : "the flow is not in the store";
  return words{}
      .add("the flow is in the store")
      .add("path ", field_text(step, "path"))
      .add("decided by ", field_text(step, "decided_by"))
      .add("version ", field_text(step, "version"))
      .done();
}

std::string target(const trace_step& step) {
  if (const auto port = field_text(step, "to_port"); !port.empty())
    return "to port " + port;
  if (const auto rloc = field_text(step, "to_rloc"); !rloc.empty())
    return "to RLOC " + rloc;
  return {};
}

std::string packet_words(const trace_step& step) {
  return words{}
      .add("subscriber ", field_text(step, "subscriber"))
      .add("ttl ", field_text(step, "ttl"))
      .add("vlan ", field_text(step, "vlan"))
      .add("dscp ", field_text(step, "dscp"))
      .done();
}

const trace_step* first_with_packet(const trace_steps& steps) {
  for (const auto& step : steps)
    if (!field_text(step, "packet").empty())
      return &step;
  return nullptr;
}

/// "tcp 10.1.0.7:51514 > 203.0.113.9:80, syn, 60 B"
std::string headline(const trace_steps& steps) {
  const auto* step = first_with_packet(steps);
  if (step == nullptr)
    return "a packet that could not be read";
  return words{}
      .add(field_text(*step, "packet"))
      .add(field_text(*step, "tcp_flags"))
      .add(field_text(*step, "ip_bytes") + " B")
      .add("tenant ", field_text(*step, "tenant") == "0" ? "" : field_text(*step, "tenant"))
      .done();
}

/// What the last step of the switch says of the packet's end.
api::packet_outcome outcome_of(const trace_steps& steps) {
  const trace_step* last = nullptr;
  const trace_step* before = nullptr; // what led to `sent`
  for (const auto& step : steps) {
    const auto& what = step.what;
    if (what == "verdict")
      return {field_text(step, "result"), step.node, field_text(step, "reason")};
    if (step.who != "lcore")
      continue;
    if (what == "path_step" || what == "eid_route" || what == "encapsulated")
      before = &step;
    last = &step;
  }
  if (last == nullptr)
    return {"unknown"};
  const auto& what = last->what;
  const auto made = [&](const char* result, const std::string& reason) {
    return api::packet_outcome{result, last->node, reason};
  };
  if (what == "dropped")
    return made("dropped", field_text(*last, "reason"));
  if (what == "answered")
    return made("answered", "by the edge itself");
  if (what == "held" || what == "packet_in")
    return made("held",
                field_text(*last, "disputed_with").empty() ? "not answered yet" : "two edges disagree on its path");
  if (what == "waiting")
    return made("waiting", "for the MAC address of " + field_text(*last, "neighbour"));
  if (what != "sent" || before == nullptr)
    return made("unknown", "last seen: " + what);
  const auto& led = before->what;
  if (led == "encapsulated")
    return made("left", "for RLOC " + field_text(*before, "to_rloc") +
                            (field_text(*before, "trace_id") == "carried"
                                 ? ", and was not seen there"
                                 : ", without its id: " + field_text(*before, "trace_id")));
  if (led == "path_step")
    return made("in function", "by " + field_text(*last, "port") + ", and was not seen since");
  return made("delivered", "by " + field_text(*last, "port"));
}

std::string outcome_words(const api::packet_outcome& outcome) {
  const auto& [result, node, reason, function] = outcome;
  if (result == "dropped")
    return "dropped at " + node + ": " + reason;
  if (result == "left")
    return "left " + node + " " + reason;
  if (result == "in function")
    return "went into a VNF at " + node + " " + reason;
  return result + " at " + node + (reason.empty() ? "" : " " + reason);
}

/// What a policy weighs beside the load; not said where it does not matter.
std::string priced(const actors::weighed_candidate& candidate) {
  return (candidate.delay_us > 0 ? ", " + cell_of(candidate.delay_us) + " us away" : "") +
         (candidate.cost > 0 ? ", cost " + cell_of(candidate.cost) : "");
}

void add_choices(std::string& out, const std::string& indent, const trace_step& step) {
  for (const auto& choice : step.choices) {
    out += indent + choice.class_ + ": digest version " + cell_of(choice.version) + ", " + seconds(choice.age_s) +
           " old" + (choice.suspect ? ", and may be stale: the store does not answer" : "") + "\n";
    for (const auto& each : choice.candidates) {
      const auto* mark = each.chosen ? "→ " : each.drawn ? "· " : "  ";
      const auto* remark = each.chosen ? " (chosen)" : each.drawn ? " (drawn)" : "";
      out += indent + "  " + mark + each.instance + " at " + each.node + ": " + cell_of(each.flows) + " flows + " +
             cell_of(each.own_choices) + " chosen since, " + cell_of(each.rate_pps) + " packets/s" + priced(each) +
             remark + "\n";
    }
  }
}

constexpr std::size_t what_width = 14;

std::string padded(std::string what, std::size_t width) {
  what.resize(std::max(width, what.size()), ' ');
  return what;
}

/// Runs of steps at one node. @param stamp the time before a step.
template <class Stamp>
std::string tree(const trace_steps& steps, std::size_t stamp_width, const Stamp& stamp) {
  std::string out;
  for (std::size_t i = 0; i < steps.size();) {
    const auto& node = steps[i].node;
    auto end = i;
    while (end < steps.size() && steps[end].node == node)
      ++end;
    const bool is_last = end == steps.size();
    out += (is_last ? "└─ " : "├─ ") + node + "\n";
    const std::string bar = is_last ? "   " : "│  ";
    for (; i < end; ++i) {
      const auto& who = steps[i].who;
      out += bar + stamp(steps[i]) + padded(steps[i].what, what_width) + "  " + step_words(steps[i]) +
             (who == "lcore" || who.empty() ? "" : "  [" + who + "]") + "\n";
      add_choices(out, bar + std::string(stamp_width + what_width + 2, ' '), steps[i]);
    }
  }
  return out;
}

} // namespace

std::string step_words(const trace_step& step) {
  const auto& what = step.what;
  if (what == "received")
    return words{}.add("by ", field_text(step, "port")).add(packet_words(step)).done();
  if (what == "decapsulated")
    return words{}
        .add("from RLOC ", field_text(step, "from_rloc"))
        .add("path ", field_text(step, "path"))
        .add("SPI/SI ", field_text(step, "spi").empty() ? "" : field_text(step, "spi") + "/" + field_text(step, "si"))
        .add(packet_words(step))
        .done();
  if (what == "returned")
    return words{}
        .add("out of a VNF by ", field_text(step, "port"))
        .add(packet_words(step))
        .add(is_true(step, "guessed") ? "assumed to be the flow's oldest packet in the VNF" : "")
        .done();
  if (what == "hit")
    return words{}
        .add(field_text(step, "entry"))
        .add("path ", field_text(step, "path"))
        .add("step ", field_text(step, "position"))
        .add(field_text(step, "direction"))
        .done();
  if (what == "miss")
    return "no exact-match entry";
  if (what == "rule")
    return rule_words(step);
  if (what == "no_rule")
    return "no service's rule matches";
  if (what == "guard")
    return "the receiver's service " + field_text(step, "service") +
           (is_true(step, "blocks") ? " blocks it" : " takes no connections from outside") +
           ", and no service lets this flow through";
  if (what == "subscriber")
    return (is_true(step, "receives") ? "to " : "from ") + field_text(step, "name") + ", " +
           (field_text(step, "plan").empty() ? "without a plan" : "plan " + field_text(step, "plan"));
  if (what == "installed")
    return "exact-match entries, " + field_text(step, "entry");
  if (what == "packet_in")
    return "held for packet-in: " + field_text(step, "reason");
  if (what == "held" && !field_text(step, "disputed_with").empty())
    return "its path has changed: this edge and the one at " + field_text(step, "disputed_with") +
           " bounce the packet until both have the new path";
  if (what == "held")
    return "queued behind the first packet of its flow or path, or waiting for its first fragment";
  if (what == "released" || what == "passed")
    return (what == "passed" ? "to be routed by destination, after " : "after ") + microseconds_of(step, "held_us");
  if (what == "bypass")
    return words{}
        .add("granted by ", field_text(step, "granted_by"))
        .add("goes on as ", field_text(step, "leaves_as"))
        .done();
  if (what == "path_step") {
    const auto position = field_text(step, "position"), hops = field_text(step, "hops");
    return words{}
        .add("path ", field_text(step, "path"))
        .add(position == hops ? "after its last hop" : "hop " + position + " of " + hops)
        .add(field_text(step, "direction"))
        .add(target(step))
        .done();
  }
  if (what == "hop")
    return words{}
        .add("hop ", field_text(step, "position"))
        .add(field_text(step, "instance") + " (" + field_text(step, "class") + ")")
        .add("path ", field_text(step, "path"))
        .add("RLOC ", field_text(step, "rloc"))
        .done();
  if (what == "eid_route") {
    const auto to = target(step), node = field_text(step, "to_node");
    return words{}
        .add("EID ", field_text(step, "eid"))
        .add("at ", node)
        .add(to.empty() && node.empty() ? "no mapping for the destination" : to)
        .done();
  }
  if (what == "encapsulated") {
    const bool has_path = !field_text(step, "spi").empty();
    const auto id = field_text(step, "trace_id");
    return words{}
        .add("to RLOC ", field_text(step, "to_rloc"))
        .add(has_path ? "SPI/SI " + field_text(step, "spi") + "/" + field_text(step, "si") : "no path")
        .add(field_text(step, "outer_bytes") + " B")
        .add(id == "carried" || id.empty() ? "" : "without its id: " + id)
        .done();
  }
  if (what == "waiting")
    return "for the MAC address of " + field_text(step, "neighbour") + ", to leave by " + field_text(step, "port");
  if (what == "sent")
    return "by " + field_text(step, "port");
  if (what == "answered")
    return "by the edge itself";
  if (what == "dropped")
    return words{}.add(field_text(step, "reason")).add("came by ", field_text(step, "in_port")).done();
  if (what == "handed_over")
    return "to " + field_text(step, "to");
  if (what == "remembered")
    return words{}
        .add("decided before")
        .add("path ", field_text(step, "path"))
        .add("version ", field_text(step, "version"))
        .done();
  if (what == "asked_mano")
    return words{}
        .add(field_text(step, "mano"))
        .add(field_text(step, "error"))
        .add("round trip ", microseconds_of(step, "round_trip_us"))
        .done();
  if (what == "decided")
    return "chain " + field_text(step, "chain") + ", by " + field_text(step, "policy") +
           (field_text(step, "mano").empty() ? "" : " at MANO " + field_text(step, "mano")) +
           (field_text(step, "because").empty() ? "" : ": " + field_text(step, "because"));
  if (what == "no_candidate")
    return "class " + field_text(step, "class") + " has no healthy instance";
  if (what == "path_published")
    return "path " + field_text(step, "path");
  if (what == "provisional")
    return "without the store, to be published later, path " + field_text(step, "path");
  if (what == "path")
    return field_text(step, "path") + (is_true(step, "to_be_made") ? ", to be created" : ", known");
  if (what == "put_if_absent")
    return put_words(step);
  if (what == "store" || what == "looked_up")
    return store_words(step);
  if (what == "refused")
    return field_text(step, "reason") + ": " + field_text(step, "answer");
  if (what == "mappings_looked_up")
    return words{}.add("the packet waited for its addresses' mappings").add(microseconds_of(step, "waited_us")).done();
  if (what == "module_started")
    return words{}.add("the packet waited for its service's module").add(microseconds_of(step, "waited_us")).done();
  if (what == "path_resolved")
    return words{}.add("path ", field_text(step, "path")).add(field_text(step, "instances")).done();
  if (what == "programmed")
    return field_text(step, "answer").empty()
               ? words{}.add("path ", field_text(step, "path")).add(field_text(step, "instances")).done()
               : words{}.add(field_text(step, "answer")).add(field_text(step, "reason")).done();
  if (what == "verdict")
    return words{}.add(field_text(step, "result")).add(field_text(step, "reason")).done();
  // A step of a later version: its fields as they are.
  words out;
  for (const auto& [name, value] : step.fields)
    out.add(name + " " + field_text(step, name));
  return out.done();
}

std::vector<api::traced_packet> traced_packets(trace_steps steps) {
  std::map<std::string, trace_steps> by_trace;
  for (auto& step : steps)
    by_trace[step.trace].push_back(std::move(step));
  std::vector<api::traced_packet> packets;
  for (auto& [trace, of] : by_trace) {
    // Steps of one node come in their order, which its clock may be too coarse for.
    std::ranges::stable_sort(of, {}, time_of);
    auto& packet = packets.emplace_back(trace);
    for (const auto& step : of)
      if (!std::ranges::contains(packet.nodes, step.node))
        packet.nodes.push_back(step.node);
    if (const auto* described = first_with_packet(of)) {
      packet.packet = field_as<std::string>(*described, "packet");
      packet.tcp_flags = field_as<std::string>(*described, "tcp_flags");
    }
    packet.outcome = outcome_of(of);
    packet.took_us = static_cast<double>(time_of(of.back()) - time_of(of.front())) / 1e3;
    packet.steps = std::move(of);
  }
  std::ranges::stable_sort(packets, {}, [](const auto& each) { return time_of(each.steps.front()); });
  return packets;
}

void blame_function(api::traced_packet& packet) {
  if (packet.outcome.result != "in function")
    return;
  const auto& sent = std::ranges::find_last(packet.steps, "sent", &trace_step::what).front();
  const auto arm = field_text(sent, "port"), instance = arm.substr(0, arm.rfind('.'));
  const auto reason = "function " + instance + " did not pass it on";
  packet.outcome = {"dropped", packet.outcome.node, reason, instance};
  packet.steps.push_back({.trace = sent.trace,
                          .node = sent.node,
                          .what = "dropped",
                          .fields = {{"reason", {fields::to_json(reason)}}},
                          .t_ns = sent.t_ns});
}

std::string packet_tree(const api::traced_packet& packet) {
  if (packet.steps.empty())
    return {};
  std::string route;
  for (const auto& node : packet.nodes)
    route += (route.empty() ? "" : " → ") + node;
  auto out = "packet " + packet.trace + ": " + headline(packet.steps) + "\n" + route + ": " +
             outcome_words(packet.outcome) + ", " + microseconds(packet.took_us) + "\n";
  const auto begin = time_of(packet.steps.front());
  return out + tree(packet.steps, 14, [&](const trace_step& step) {
           char stamp[32];
           std::snprintf(stamp, sizeof stamp, "%9.3f ms  ", static_cast<double>(time_of(step) - begin) / 1e6);
           return std::string{stamp};
         });
}

std::string simulated_tree(const trace_steps& steps) {
  return headline(steps) + "\n" + outcome_words(outcome_of(steps)) + "\n" +
         tree(steps, 0, [](const trace_step&) { return std::string{}; });
}

} // namespace glocal::cli
