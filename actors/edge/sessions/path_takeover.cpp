#include "actors/edge/sessions/path_takeover.hpp"

#include "base/events.hpp"
#include "base/log.hpp"
#include "store/api/batches.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

/// So long after a switch the source's rows are still followed: its last packets have opened and closed connections.
/// It is also the pause before a switch whose outcome is unknown is tried again.
constexpr std::chrono::seconds takeover_linger{2};

} // namespace

path_takeover::path_takeover(const session_context& context, const session_owner& owner, session_writer& writer,
                             std::string source, session_import::tagging tags)
    : context_{context}, owner_{owner}, source_{std::move(source)},
      import_{context, owner, writer, source_, std::move(tags)} {}

void path_takeover::look(const versioned_paths& pending) {
  std::erase_if(sent_, [this](const auto& each) { return context_.now() - each.second.second >= takeover_linger; });
  auto wanted = pending | std::views::keys | std::ranges::to<std::vector>();
  std::ranges::sort(wanted, {}, [&](model::path_id id) { return pending.at(id)->arrival; });
  for (const auto id : sent_ | std::views::keys)
    if (owner_.paths.contains(id) && !pending.contains(id)) { // it crosses this instance by now
      wanted.push_back(id);
      import_.note_switched(id, true);
    }
  const auto can_wait = [this](const auto& each) {
    return std::ranges::any_of(each.second->path.handovers, [this](const model::path_handover& handover) {
      return handover.can_wait && handover.heir == owner_.instance.name;
    });
  };
  import_.let_wait(pending | std::views::filter(can_wait) | std::views::keys | std::ranges::to<std::set>());
  import_.want(wanted);
  import_.look();
  switch_paths(pending);
  if (switching_ == 0 && (import_.is_complete() || pending.empty()))
    report();
  if (!sent_.empty())
    context_.look_later();
}

void path_takeover::switch_paths(const versioned_paths& pending) {
  std::vector<versioned_path> changed;
  for (const auto& [id, known] : pending) {
    if (const auto sent = sent_.find(id);
        !import_.has_restored(id) || (sent != sent_.end() && sent->second.first == known->version))
      continue;
    sent_[id] = {known->version, context_.now()};
    import_.note_switched(id, true);
    auto& path = changed.emplace_back(*known).path;
    std::erase_if(path.handovers, [&](const model::path_handover& each) {
      if (each.heir != owner_.instance.name || path.instances[each.position] != source_)
        return false;
      path.instances[each.position] = each.heir;
      return true;
    });
  }
  const auto write = [](const versioned_path& each) {
    return store::compare_and_set_op{store::table::paths, model::keys::path(each.path.id), model::encode(each.path),
                                     each.version};
  };
  store::send_in_batches(std::move(changed), write, [this](auto operations, auto some) {
    ++switching_;
    context_.store.execute(
        std::move(operations), guard_([this, some = std::move(some)](const store::batch_reply& done) {
          --switching_;
          for (std::size_t i = 0; done && i < some.size(); ++i)
            if (!(*done)[i].ok())
              note_conflict(some[i]);
          if (done)
            switched_ += static_cast<std::size_t>(std::ranges::count_if(*done, &store::op_result::ok));
          context_.look_soon();
        }));
  });
}

/// Who has lost gets the winner's row from the watch, and tries again. That attempt may have been answered already.
void path_takeover::note_conflict(const versioned_path& tried) {
  if (const auto sent = sent_.find(tried.path.id); sent != sent_.end() && sent->second.first == tried.version)
    import_.note_switched(tried.path.id, false);
}

void path_takeover::report() {
  const auto paths = std::exchange(switched_, 0);
  if (paths == 0)
    return;
  const auto counts = import_.take_counts();
  log_event(event_kind::failover, counts.lost > 0 ? spdlog::level::warn : spdlog::level::info,
            fmt::format("instance {} took over {} path{} from {}; sessions: {} carried over, {} lost",
                        owner_.instance.name, paths, paths == 1 ? "" : "s", source_, counts.restored, counts.lost));
}

} // namespace glocal::actors
