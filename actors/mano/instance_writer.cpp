#include "actors/mano/instance_writer.hpp"

#include "actors/model/keys.hpp"
#include "base/events.hpp"
#include "base/log.hpp"

#include <algorithm>

namespace glocal::mano {

using model::instance_phase;

void instance_writer::write(const std::string& name, store::revision version, std::optional<model::vnf_instance> row) {
  const auto key = model::keys::instance(name);
  const auto* was = instances_.find(name);
  const auto before = was != nullptr ? was->row : model::vnf_instance{};
  if (!row) {
    return store_.execute({store::erase_op{store::table::instances, key, version},
                           store::erase_op{store::table::status, model::keys::status(before.vnf_class, name), {}}},
                          [this, name](const auto& done) {
                            if (done && done->front().ok())
                              log_event(event_kind::change, spdlog::level::info,
                                        fmt::format("instance {} was removed", name), "instance " + name);
                            instances_.settle(name, done ? "" : "the write to the store failed");
                          });
  }
  // Its edge is asked again. What a move has made may have died, and been ended there, before the row named it. And the
  // monitor at a place it has left may have had the last word in table status: the present one then repeats its own.
  const bool has_moved = row->former_nodes != before.former_nodes;
  store_.compare_and_set(
      store::table::instances, key, model::encode(*row), version, 0,
      [this, name, has_moved, row = *row](const expected<store::op_result, store::store_error>& done) {
        if (!done)
          return instances_.settle(name, "the write to the store failed: " + std::string{store::name(done.error())});
        auto* found = instances_.find(name);
        if (found == nullptr)
          return;
        auto& known = *found;
        // If it did not take it, something else is wished by now: the watch says what, and what was done may be wrong.
        known.is_confirmed &= done->ok() && !has_moved && row.phase != instance_phase::starting;
        if (done->ok()) {
          log_event(event_kind::change, spdlog::level::info,
                    fmt::format("instance {} is {} at {}", name, to_string(row.phase), row.node));
          // Unless the watch was faster.
          if (known.version < done->found->version) {
            known.row = row;
            known.version = done->found->version;
            known.changed_at = now_();
          }
        }
        instances_.settle(name, "");
      });
}

void instance_writer::change(known_instance& instance, model::vnf_instance row) {
  instance.is_busy = true;
  write(instance.row.name, instance.version, std::move(row));
}

void instance_writer::add(const model::vnf_instance& row) {
  instances_.add(row);
  store_.put_if_absent(store::table::instances, model::keys::instance(row.name), model::encode(row), 0,
                       [this, name = row.name](const expected<store::op_result, store::store_error>& done) {
                         auto* known = instances_.find(name);
                         if (known == nullptr)
                           return;
                         if (done && done->ok() && done->found)
                           known->version = std::max(known->version, done->found->version);
                         if (known->version == 0)
                           instances_.erase(name); // the watch has yet to bring it, if it is there
                         else
                           instances_.settle(name, "");
                       });
}

void instance_writer::note_failed_start(const std::string& name, const std::string& why) {
  auto* found = instances_.find(name);
  if (found == nullptr || found->row.phase == instance_phase::ending)
    return;
  auto& known = *found;
  instances_.put_off_start(known);
  auto row = known.row;
  row.last_error = why.substr(0, most_error_bytes);
  if (row != known.row) // after a conflict the next failure says it
    store_.compare_and_set(store::table::instances, model::keys::instance(name), model::encode(row), known.version, 0,
                           [](const auto&) {});
}

} // namespace glocal::mano
