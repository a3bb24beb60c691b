#include "actors/edge/shared/digest_reader.hpp"

#include "base/log.hpp"

namespace glocal::actors {

std::optional<model::class_digest> digest_reader::read(const std::string& vnf_class, const state_event& event) {
  if (event.what == store::watch_event::kind::erase)
    return model::class_digest{vnf_class, {}};
  if (event.what != store::watch_event::kind::put)
    return std::nullopt;
  if (const auto* digest = event.now<model::class_digest>(); digest != nullptr && digest->vnf_class == vnf_class)
    return *digest;
  ++malformed_;
  auto what = "table digests: ignoring the malformed value of key '" + event.entry.key + "'; the last good one is kept";
  if (log_.allows(std::chrono::steady_clock::now()))
    spdlog::warn("{} ({} so far; logged at most once a minute)", what, malformed_);
  note_error_(std::move(what));
  return std::nullopt;
}

} // namespace glocal::actors
