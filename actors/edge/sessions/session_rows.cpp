#include "actors/edge/sessions/session_rows.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {
namespace {

/// A row has some 300 bytes, so these fit store::limits::batch_bytes.
constexpr std::size_t session_rows_at_once = 1000;
constexpr std::chrono::milliseconds pause_after_failed_write{200};

std::string name_of_row(store::table in, const std::string& key) {
  return static_cast<char>(in) + key;
}

} // namespace

void session_rows::put(store::table in, const std::string& key, std::string value) {
  auto& which = *rows_.try_emplace(name_of_row(in, key)).first;
  auto& its = which.second;
  its.is_wanted = true;
  its.is_sent = its.is_sent && its.value == value;
  its.value = std::move(value);
  make_due(which);
}

void session_rows::erase(store::table in, const std::string& key) {
  if (const auto known = rows_.find(name_of_row(in, key)); known != rows_.end()) {
    known->second.is_wanted = false;
    make_due(*known);
  }
}

void session_rows::erase_former(const std::string& key, store::revision version) {
  if (const auto [at, is_new] = rows_.try_emplace(name_of_row(store::table::sessions, key), row{{}, version, true});
      is_new)
    make_due(*at);
}

void session_rows::put_all_again() {
  for (auto& each : rows_) {
    each.second.is_sent = false;
    make_due(each);
  }
}

void session_rows::make_due(rows_by_name::value_type& which) {
  if (!std::exchange(which.second.is_due, true))
    due_.push_back(&which);
}

void session_rows::write_some() {
  if (is_writing_ || waiting() == 0)
    return;
  if (context_.now() < next_try_)
    return context_.look_later();
  for (; batch_.size() < session_rows_at_once && !due_.empty(); due_.pop_front(), ++taken_) {
    auto& [name, its] = *due_.front();
    its.is_due = false;
    if (its.is_in_batch)
      continue;
    if (its.is_wanted ? !its.is_sent : its.may_be_stored) {
      its.is_in_batch = true;
      batch_.push_back(due_.front());
    } else if (!its.is_wanted) {
      rows_.erase(rows_.find(name));
    }
  }
  if (batch_.empty()) {
    done_ = taken_;
    return;
  }
  store::batch operations;
  for (auto* each : batch_) {
    auto& [name, its] = *each;
    const auto in = static_cast<store::table>(name.front());
    its.is_sent = its.is_wanted;
    if (its.is_wanted) {
      operations.emplace_back(store::put_op{in, name.substr(1), its.value, context_.settings.lease});
      its.may_be_stored = true;
      its.version.reset();
    } else {
      operations.emplace_back(store::erase_op{in, name.substr(1), its.version});
    }
  }
  is_writing_ = true;
  context_.store.execute(std::move(operations), guard_([this](const store::batch_reply& done) {
                           is_writing_ = false;
                           take(done);
                           write_some();
                         }));
}

void session_rows::take(const store::batch_reply& done) {
  const bool lacks_lease = done && std::ranges::contains(*done, store::op_code::no_such_lease, &store::op_result::code);
  if (lacks_lease) {
    context_.grant_lease();
  } else if (!done) {
    ++context_.counts.store_failures;
    context_.note_error("cannot write sessions to the store, will retry: " + std::string{store::name(done.error())});
  }
  if (lacks_lease || !done) {
    next_try_ = context_.now() + pause_after_failed_write;
    return;
  }
  for (std::size_t i = 0; i < batch_.size(); ++i) {
    auto& [name, its] = *batch_[i];
    const auto& result = (*done)[i];
    its.is_in_batch = false;
    its.may_be_stored = result.ok() && result.found;
    if (its.may_be_stored)
      its.version = result.found->version;
    if (!its.is_wanted && !its.is_due)
      rows_.erase(rows_.find(name));
  }
  batch_.clear();
  done_ = taken_;
  context_.look_soon();
}

} // namespace glocal::actors
