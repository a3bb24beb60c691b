#include "actors/edge/agent/usage_relay.hpp"

#include "base/random.hpp"

#include <utility>

namespace glocal::actors {

usage_relay::usage_relay(const agent_context& context, command_queue& commands, const path_view& paths)
    : context_{context}, commands_{commands}, paths_{paths}, listing_{static_cast<std::uint32_t>(random_bits()) | 1} {}

caf::result<usage_of_flows> usage_relay::ask(const which_usage& question) {
  constexpr std::size_t most_questions = 16;
  if (questions_.size() == most_questions)
    return caf::make_error(caf::sec::runtime_error, "too many ask for the counts of flows at once");
  auto promise = context_.self.make_response_promise<usage_of_flows>();
  questions_.push_back({question.which, promise});
  if (questions_.size() == 1)
    begin_listing();
  return promise;
}

void usage_relay::begin_listing() {
  listing_ += 2; // odd, so never 0
  lcores_done_ = 0;
  auto order = questions_.front().which;
  order.id = listing_;
  commands_.submit(order);
}

bool usage_relay::take(const dataplane::event& event) {
  if (const auto* end = std::get_if<dataplane::usage_listed>(&event)) {
    note_end(*end);
    return true;
  }
  const auto* usage = std::get_if<dataplane::flow_usage>(&event);
  if (usage == nullptr)
    return false;
  if (usage->listing == 0) {
    records_.items.push_back(*usage);
    if (const auto* path = paths_.path(usage->path))
      records_.paths.try_emplace(usage->path, *path);
  } else if (usage->listing == listing_ && !questions_.empty()) {
    answer_.items.push_back(*usage);
    if (const auto* path = (usage->skipped[0] | usage->skipped[1]) != 0 ? paths_.path(usage->path) : nullptr)
      answer_.paths.try_emplace(usage->path, *path);
    if (answer_.items.size() == usage_of_flows::most_items) // the rest of a full table would take seconds
      end_listing();
  }
  return true;
}

void usage_relay::note_end(const dataplane::usage_listed& end) {
  if (!questions_.empty() && end.id == listing_ && ++lcores_done_ >= end.lcores)
    end_listing();
}

void usage_relay::end_listing() {
  questions_.front().promise.deliver(std::exchange(answer_, {}));
  questions_.pop_front();
  if (!questions_.empty())
    begin_listing();
}

void usage_relay::flush() {
  if (records_.items.empty())
    return;
  if (const auto exporter = context_.directory.find(edge_names::flow_exporter(context_.settings.node)))
    context_.self.send(exporter, std::move(records_));
  else
    context_.note_error(std::to_string(records_.items.size()) + " flow records were lost: the exporter is restarting");
  records_ = {};
}

} // namespace glocal::actors
