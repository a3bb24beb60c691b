#include "dataplane/offload/openflow/table_mirror.hpp"

#include <algorithm>

namespace glocal::dataplane::openflow {
namespace {

constexpr unsigned serial_bits = 40;
constexpr std::uint64_t owner_mask = UINT64_MAX << serial_bits;
/// Hardware that takes a hundred changes a second still answers within the session's timeout.
constexpr std::size_t changes_per_barrier = 256;

} // namespace

void table_mirror::entry::set(table_entry wanted, std::uint32_t label) {
  if (is_set()) {
    auto& known = in_.rows_.at(cookie_);
    if (known.wanted == wanted)
      return;
    if (wanted.replaces(known.wanted)) {
      known.wanted = std::move(wanted);
      return in_.write(cookie_, known);
    }
    clear();
  }
  cookie_ = in_.next_cookie_++;
  in_.write(cookie_, in_.rows_.emplace(cookie_, row{std::move(wanted), kind_, label}).first->second);
}

void table_mirror::entry::renew() {
  if (is_set())
    in_.write(cookie_, in_.rows_.at(cookie_));
}

void table_mirror::entry::clear() {
  if (!is_set())
    return;
  in_.rows_.erase(cookie_);
  if (in_.is_synchronised_) // else the first list shows it as unknown
    in_.send_deletion(cookie_);
  cookie_ = 0;
}

entry_counts table_mirror::entry::counts() const {
  const auto& known = in_.rows_.at(cookie_);
  return {known.former.packets + known.listed.packets, known.former.frame_bytes + known.listed.frame_bytes};
}

// Serial numbers begin in the lower half of their range, so they do not run into the owner's bits.
table_mirror::table_mirror(std::uint64_t owner, std::uint64_t seed)
    : owner_{owner << serial_bits}, first_cookie_{owner_ | (seed & ~owner_mask) >> 1 | 1}, next_cookie_{first_cookie_} {
}

void table_mirror::connect(session& to) {
  session_ = &to;
  request_list();
}

void table_mirror::disconnect() {
  for (auto& [cookie, known] : rows_) {
    known.is_doubtful = known.is_doubtful || known.writes > 0;
    known.writes = 0;
    known.is_refused = false;
  }
  session_ = nullptr;
  is_synchronised_ = is_listing_ = false;
  unconfirmed_.clear();
  unfenced_ = 0;
  unknown_.clear();
}

void table_mirror::write(std::uint64_t cookie, row& changed) {
  changed.is_doubtful = !is_synchronised_;
  changed.is_refused = false;
  if (!is_synchronised_)
    return;
  const auto xid = session_->next_id();
  write_add(session_->output(), xid, cookie, changed.wanted);
  ++changed.writes;
  note_sent(xid, cookie);
}

void table_mirror::send_deletion(std::uint64_t cookie) {
  const auto xid = session_->next_id();
  write_delete(session_->output(), xid, cookie);
  note_sent(xid, 0);
}

void table_mirror::note_sent(transaction xid, std::uint64_t cookie) {
  unconfirmed_.push_back({xid, cookie, changes_++});
  if (++unfenced_ >= changes_per_barrier)
    fence();
}

void table_mirror::fence() {
  if (std::exchange(unfenced_, 0) == 0)
    return;
  const auto xid = session_->next_request_id();
  write_barrier(session_->output(), xid);
  unconfirmed_.push_back({xid, 0, changes_});
}

void table_mirror::request_list() {
  if (session_ == nullptr || std::exchange(is_listing_, true))
    return;
  fence();
  ++lists_;
  write_entry_request(session_->output(), session_->next_request_id(), owner_, owner_mask);
}

std::optional<table_mirror::refusal> table_mirror::follow(const message& heard) {
  if (const auto* error = std::get_if<error_reply>(&heard.body))
    return note_refusal(heard.xid, *error);
  if (std::holds_alternative<barrier_reply>(heard.body))
    confirm(heard.xid);
  if (const auto* list = std::get_if<entry_list>(&heard.body); list != nullptr && is_listing_) {
    for (const auto& listed : list->entries)
      compare(listed);
    if (!list->has_more)
      finish_list();
  }
  return std::nullopt;
}

void table_mirror::confirm(transaction barrier) {
  const auto last = std::ranges::find(unconfirmed_, barrier, &change::xid);
  if (last == unconfirmed_.end())
    return;
  for (auto at = unconfirmed_.begin(); at != last; ++at)
    if (const auto found = rows_.find(at->cookie); found != rows_.end()) {
      --found->second.writes;
      found->second.list = lists_;
    }
  unconfirmed_.erase(unconfirmed_.begin(), last + 1);
}

std::optional<table_mirror::refusal> table_mirror::note_refusal(transaction xid, const error_reply& error) {
  const auto sent = std::ranges::find(unconfirmed_, xid, &change::xid);
  const auto found = sent != unconfirmed_.end() ? rows_.find(sent->cookie) : rows_.end();
  if (found == rows_.end())
    return std::nullopt;
  auto& known = found->second;
  known.is_refused = !error.is_table_full();
  known.is_doubtful = true;
  return refusal{known.kind, known.label, error};
}

void table_mirror::compare(const listed_entry& listed) {
  const auto found = rows_.find(listed.cookie);
  if (found == rows_.end()) {
    if ((listed.cookie & owner_mask) == owner_ && unknown_.size() < max_inherited)
      unknown_.push_back(listed);
    return;
  }
  auto& known = found->second;
  known.list = lists_;
  if (listed.packets < known.listed.packets || listed.frame_bytes < known.listed.frame_bytes) {
    known.former.packets += known.listed.packets;
    known.former.frame_bytes += known.listed.frame_bytes;
  }
  known.listed = {listed.packets, listed.frame_bytes};
}

void table_mirror::finish_list() {
  is_listing_ = false;
  is_synchronised_ = true;
  inherited_.clear();
  for (const auto& listed : std::exchange(unknown_, {}))
    if (keeps_inherited_ && (listed.cookie < first_cookie_ || listed.cookie >= next_cookie_))
      inherited_.push_back(listed);
    else
      send_deletion(listed.cookie);
  fence();

  std::vector<std::pair<entry_kind, std::uint64_t>> missing;
  for (auto& [cookie, known] : rows_) {
    if (known.writes > 0 || known.is_refused || (known.list == lists_ && !known.is_doubtful))
      continue;
    missing.emplace_back(known.kind, cookie);
    if (known.list != lists_)
      known.former = {known.former.packets + std::exchange(known.listed.packets, 0),
                      known.former.frame_bytes + std::exchange(known.listed.frame_bytes, 0)};
  }
  std::ranges::sort(missing);
  for (const auto& [kind, cookie] : missing)
    write(cookie, rows_.at(cookie));
}

void table_mirror::end_inherited() {
  if (!is_synchronised_ || !std::exchange(keeps_inherited_, false))
    return;
  for (const auto& listed : inherited_)
    if (listed.has_hard_timeout)
      send_deletion(listed.cookie);
}

void table_mirror::delete_all() {
  if (session_ == nullptr)
    return;
  const auto xid = session_->next_id();
  write_delete(session_->output(), xid, owner_, owner_mask);
  note_sent(xid, 0);
  fence();
  is_synchronised_ = is_listing_ = false;
}

void set_all(std::vector<table_mirror::entry>& held, table_mirror& in, entry_kind kind,
             std::vector<table_entry> wanted) {
  while (held.size() > wanted.size())
    held.pop_back();
  for (std::size_t i = 0; i < wanted.size(); ++i)
    (i < held.size() ? held[i] : held.emplace_back(in, kind)).set(std::move(wanted[i]));
}

} // namespace glocal::dataplane::openflow
