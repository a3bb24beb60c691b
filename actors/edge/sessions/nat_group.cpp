#include "actors/edge/sessions/nat_group.hpp"

#include "actors/model/flow_ending.hpp"

namespace glocal::actors {
namespace {

/// A path that can't be handed over must not keep all others of its group from new connections.
constexpr std::chrono::seconds longest_wait_for_paths{20};

} // namespace

nat_group::nat_group(const session_context& context, const nat_class& nat, nat_table& table, nat_paths& paths,
                     std::string instance, std::uint16_t number)
    : context_{context}, nat_{nat}, table_{table}, paths_{paths}, instance_{std::move(instance)}, number_{number} {}

void nat_group::look(bool may_get_paths) {
  read_mappings();
  rows_.write_some();
  if (phase_ == phase::leaving && last_rows_ && rows_.is_through(*last_rows_))
    phase_ = phase::released;
  if (phase_ >= phase::leaving || !paths_.is_current())
    return;

  const auto paths = paths_.of_group(number_);
  std::erase_if(seen_here_, [&](auto id) { return !paths.contains(id); });
  paths_went_to_.clear();
  bool has_all_paths = true;
  for (const auto& [id, instance] : paths) {
    has_all_paths &= instance == instance_;
    if (instance == instance_)
      seen_here_.insert(id);
    else if (seen_here_.contains(id))
      paths_went_to_ = instance;
    else if (may_get_paths)
      paths_.ask_for(id);
  }
  if (has_read_ && (has_all_paths || context_.now() - since_ >= longest_wait_for_paths))
    phase_ = phase::allocating;
}

void nat_group::read_mappings() {
  if (has_read_ || std::exchange(is_reading_, true))
    return;
  context_.store.scan(store::table::sessions, model::nat_keys::mappings_of(nat_.name, number_), 0, continuation_,
                      guard_([this](const expected<store::scan_page, store::store_error>& page) {
                        is_reading_ = false;
                        if (page)
                          take(*page);
                      }));
}

void nat_group::take(const store::scan_page& page) {
  // A row does not say whose it was, so none counts whose address has just ended.
  const auto has_ended = [ended = context_.lately_ended.find(nat_.tenant), none = context_.lately_ended.end(),
                          oldest = context_.now() - model::flow_ending::lifetime](const ip_address& inner) {
    return ended != none && ended->second.has(inner, oldest);
  };
  for (const auto& row : page.entries) {
    const auto mapping = model::decode<model::nat_mapping>(row.value);
    if (mapping && nat_.pool.subscriber_at(mapping->outer.address, mapping->outer.port) == mapping->inner.address &&
        !has_ended(mapping->inner.address))
      found_.push_back(*mapping);
    else
      rows_.erase_former(row.key, row.version);
  }
  continuation_ = page.continuation;
  has_read_ = continuation_.empty();
  if (!has_read_)
    return read_mappings();
  table_.adopt(number_, std::exchange(found_, {}));
  context_.look_soon();
}

void nat_group::note(const model::nat_mapping& mapping, bool is_there) {
  if (!has_read_ || phase_ == phase::released)
    return;
  const auto key = model::nat_keys::mappings_of(nat_.name, number_) + model::nat_keys::socket(mapping.outer);
  is_there ? rows_.put(store::table::sessions, key, model::encode(mapping)) : rows_.erase(store::table::sessions, key);
}

std::function<void()> nat_group::leave(std::string heir) {
  phase_ = phase::leaving;
  heir_ = std::move(heir);
  return guard_([this] {
    last_rows_ = rows_.mark();
    context_.look_soon();
  });
}

} // namespace glocal::actors
