#include "actors/edge/agent/trace_recorder.hpp"

#include "actors/model/keys.hpp"
#include "runtime/actor/atoms.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace glocal::actors {

using namespace dataplane;

namespace {

/// How often a trace that runs is looked after.
constexpr std::chrono::seconds trace_tick{1};
constexpr std::size_t max_traced_holds = 1024;

} // namespace

trace_recorder::trace_recorder(const agent_context& context, command_queue& commands, const path_view& paths)
    : context_{context}, commands_{commands}, paths_{paths} {
  names_.node = context.settings.node;
  names_.sets = context.settings.sets;
  names_.hops_of = [&paths](model::path_id id) {
    const auto* path = paths.path(id);
    return path != nullptr ? path->hops() : std::vector<std::string>{};
  };
  for (const auto& port : context.settings.ports)
    name_port(port);
}

void trace_recorder::start() {
  if (context_.settings.traces->last_session().is_running)
    await_trace_tick();
}

caf::result<std::uint64_t> trace_recorder::begin(const begin_trace& wanted) {
  auto& book = *context_.settings.traces;
  if (wanted.packets < 1 || wanted.packets > trace_session::max_packets)
    return caf::make_error(caf::sec::invalid_argument,
                           "a trace must cover 1 to " + std::to_string(trace_session::max_packets) + " packets");
  if (wanted.duration.count() < 1 || wanted.duration > max_trace_duration)
    return caf::make_error(caf::sec::invalid_argument,
                           "a trace takes at most " + std::to_string(max_trace_duration.count()) + " minutes");
  const auto now = context_.now();
  if (const auto running = book.last_session(); running.is_running && !wanted.replace) {
    const auto left = std::chrono::duration_cast<std::chrono::seconds>(
        std::chrono::nanoseconds{running.until_ns - std::min(running.until_ns, trace_time_ns(now))});
    return caf::make_error(caf::sec::runtime_error, "a trace runs on " + context_.settings.node +
                                                        " already, for at most " + std::to_string(left.count() + 1) +
                                                        " s more");
  }
  std::random_device entropy;
  start_trace order;
  auto& session = order.session;
  session.filter = wanted.filter;
  if (!wanted.port.empty()) {
    const auto port = port_named(wanted.port);
    if (port == no_port)
      return caf::make_error(caf::sec::invalid_argument,
                             "node " + context_.settings.node + " has no port '" + wanted.port + "'");
    session.filter.match.in_port = port;
  }
  session.packets = wanted.packets;
  session.until_ns = trace_time_ns(now + wanted.duration);
  session.id_prefix = (entropy() & 0xff'ffff) | 1;
  // So that who knows the session knows its packets; 52 bits, exact in any JSON number.
  session.id = std::uint64_t{entropy() & 0xfff'ffff} << 24 | session.id_prefix;
  session.drops_only = wanted.drops_only;
  session.anywhere = wanted.anywhere;
  book.begin_session({session.id, true, {}, session.until_ns, trace_time_ns(now)});
  commands_.submit(order);
  await_trace_tick();
  return session.id;
}

void trace_recorder::end(const end_trace& which) {
  if (context_.settings.traces->last_session().id == which.session)
    commands_.submit(stop_trace{});
}

void trace_recorder::await_trace_tick() {
  if (!std::exchange(trace_tick_awaited_, true))
    context_.send_later(trace_tick, runtime::sweep_atom_v);
}

void trace_recorder::look_after_trace() {
  trace_tick_awaited_ = false;
  const auto session = context_.settings.traces->last_session();
  if (!session.is_running)
    return;
  const auto now = trace_time_ns(context_.now());
  const auto patience = std::chrono::nanoseconds{trace_reader_patience};
  const bool is_over = now >= session.until_ns;
  if (!is_over && now < session.read_at_ns + static_cast<std::uint64_t>(patience.count())) {
    await_trace_tick();
    return;
  }
  context_.settings.traces->end_session(session.id, is_over ? "time over" : "its reader went away");
  commands_.submit(stop_trace{});
}

port_id trace_recorder::port_named(const std::string& name) const {
  for (const auto& [id, known] : names_.ports)
    if (known == name)
      return id;
  return no_port;
}

void trace_recorder::file(const trace_record& record) {
  if (record.step == trace_step::session_ended)
    return context_.settings.traces->end_session(record.value, to_string(static_cast<trace_end>(record.detail)));
  if (record.step != trace_step::probe_ended) // of one that was given up
    context_.settings.traces->add(describe(record, names_));
}

trace_entry trace_recorder::entry(trace_id trace, std::string what, std::vector<trace_field> fields) const {
  trace_entry out;
  out.trace = trace;
  out.at_ns = trace_time_ns(context_.now());
  out.node = context_.settings.node;
  out.who = "switch agent";
  out.what = std::move(what);
  out.fields = std::move(fields);
  return out;
}

void trace_recorder::note(trace_id trace, std::string what, std::vector<trace_field> fields) {
  context_.settings.traces->add(entry(trace, std::move(what), std::move(fields)));
}

void trace_recorder::expect_answer(const packet_in& packet, const service_binding* binding) {
  // Ids of holds rise: the first is the oldest.
  if (traced_holds_.size() == max_traced_holds)
    traced_holds_.erase(traced_holds_.begin());
  traced_holds_[packet.hold] = packet.trace;
  if (packet.reason == packet_in_reason::rule)
    note(packet.trace, "handed_over", {{"to", binding == nullptr ? "nobody" : "service/" + binding->service.name}});
}

trace_id trace_recorder::take_trace(hold_id hold) {
  if (traced_holds_.empty())
    return 0;
  const auto found = traced_holds_.extract(hold);
  return found ? found.mapped() : 0;
}

void trace_recorder::note_answer(const command& order) {
  if (const auto* install = std::get_if<install_flow>(&order))
    note_install(*install);
  else if (const auto* refusal = std::get_if<refuse>(&order))
    note_refusal(*refusal);
}

void trace_recorder::note_install(const install_flow& order) {
  const auto trace = take_trace(order.hold);
  if (trace == 0)
    return;
  std::vector<trace_field> fields{{"path", model::keys::path(order.path)}};
  if (const auto* path = paths_.path(order.path))
    fields.push_back({"instances", paths_.where_of(*path)});
  fields.push_back({"owner", order.owner});
  note(trace, "programmed", std::move(fields));
}

void trace_recorder::note_refusal(const refuse& order) {
  if (const auto trace = take_trace(order.hold); trace != 0)
    note(trace, "programmed",
         {{"answer", std::string{order.answer == refuse::verdict::pass    ? "pass"
                                 : order.answer == refuse::verdict::again ? "again"
                                                                          : "drop"}},
          {"reason", std::string{to_string(order.reason)}}});
}

} // namespace glocal::actors
