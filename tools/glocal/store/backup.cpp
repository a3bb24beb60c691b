#include "tools/glocal/store/backup.hpp"

#include "actors/catalogue/catalogue_keeper.hpp"
#include "actors/model/acceptance.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "actors/sets/set_collector.hpp"
#include "base/base64.hpp"
#include "node/answers/status.hpp"
#include "node/backup/backup_directory.hpp"
#include "node/backup/set_check.hpp"
#include "node/launcher/node_client.hpp"
#include "store/api/slots.hpp"
#include "tools/glocal/answers.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/progress.hpp"
#include "tools/glocal/store/catalogue_restore.hpp"
#include "tools/glocal/store/set_heads.hpp"
#include "tools/glocal/store/store.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <ctime>
#include <iostream>
#include <iterator>
#include <map>
#include <mutex>
#include <set>
#include <span>
#include <thread>

namespace glocal::cli {

using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

namespace {

/// A slot that has no primary for so long ends the command: a take-over takes about a second.
constexpr auto slot_patience = 15s;
constexpr auto slot_timeout = 30s;
constexpr auto page_retry_pause = 200ms;
/// A batch of the API: well below what it takes.
constexpr std::size_t batch_rows = 500, batch_bytes = std::size_t{256} << 10;
/// Of a restore. With one, client and nodes took turns, and both waited for each sync.
constexpr std::size_t slots_at_once = 4;
constexpr double batch_patience_s = 15;
/// Of that, for one node: it answers within 5 s, or stands still.
constexpr auto node_patience = 7s;
/// For each of those slots: together half the connections that a node takes.
constexpr std::size_t leases_at_once = 8;

std::string utc_now() {
  const auto now = std::time(nullptr);
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  char text[32];
  std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
  return text;
}

/// Rows that their owners publish again every second, and what is made of them: old ones would only mislead.
bool is_derived(const std::string& table) {
  const auto known = store::parse_table(table);
  // Where slots are is the running cluster's own business.
  return known && (store::is_volatile(*known) || *known == store::table::digests || *known == store::table::placement);
}

/// Where slots are served.
class slot_finder {
public:
  explicit slot_finder(const node::cluster_state& state) : state_{state} {}

  /// Writes all of a slot, from the node that serves it; anew, when that breaks off. @error the exit code; the reason
  /// is printed.
  expected<node::backup_slot, int> copy(std::uint64_t slot, const set_heads& sets, node::backup_writer& to) {
    std::optional<clock::time_point> end;
    std::string why = "no node serves it";
    while (!was_interrupted()) {
      if (const auto at = primaries_.find(slot); at != primaries_.end()) {
        const auto added = to.add(slot, [&](const auto& write) { why = fetch(slot, at->second, sets.pinned(write)); });
        if (!added) {
          complain(added.error());
          return unexpected{int{failed}};
        }
        if (*added)
          return **added;
      }
      end = end.value_or(clock::now() + slot_patience); // from the first failure on: a large slot takes longer
      if ((is_refused_ || clock::now() >= *end) && !was_interrupted()) {
        complain("slot " + std::to_string(slot) + " can't be read: " + why);
        return unexpected{int{is_refused_ ? failed : unreachable}};
      }
      std::this_thread::sleep_for(page_retry_pause);
      look();
    }
    return unexpected{int{interrupted}};
  }
  /// Asks the store nodes what they serve. @return how many slots the store has; 0 when nobody says so.
  std::uint64_t look() {
    std::uint64_t slots = 0;
    std::map<std::uint64_t, std::uint64_t> epochs;
    primaries_.clear();
    for (const auto& one : ask_nodes(state_, nodes_with_store(state_), api::status_routes.store)) {
      on_etcd_ = on_etcd_ || one.body.etcd;
      slots = std::max(slots, one.body.slot_count);
      for (const auto& row : one.body.slots)
        if (row.serving && row.epoch >= epochs[row.slot]) {
          epochs[row.slot] = row.epoch;
          primaries_[row.slot] = one.node;
        }
    }
    return slots;
  }
  /// Whether a node has said that the whole store is on etcd.
  [[nodiscard]] bool is_on_etcd() const { return on_etcd_; }

private:
  /// @return what to say if that was not all of the slot.
  [[nodiscard]] std::string fetch(std::uint64_t slot, const std::string& from,
                                  const node::backup_writer::text_sink& write) {
    const auto said =
        node::fetch_from_node(address_of(state_, from), api::store_routes.slot.target("slot=" + std::to_string(slot)),
                              slot_timeout, [&](std::string_view piece) { return !was_interrupted() && write(piece); });
    if (!said)
      return "node " + from + " is unreachable: " + said.error().reason;
    is_refused_ = said->status == 403;
    return said->status == 200 ? "node " + from + " sent an incomplete copy"
                               : "node " + from + ": " + reply_of(*said, from).error;
  }

  const node::cluster_state& state_;
  std::map<std::uint64_t, std::string> primaries_;
  bool on_etcd_ = false;
  /// The token may only read.
  bool is_refused_ = false;
};

} // namespace

int store_backup(const backup_options& options) {
  const auto found = find_running(options.cluster);
  if (!found.state)
    return found.code;
  watch_signals();
  slot_finder slots{*found.state};
  const auto count = slots.look();
  if (slots.is_on_etcd()) {
    complain("the store is on etcd: back it up with 'etcdctl snapshot save'");
    return failed;
  }
  if (count == 0) {
    complain("no store node of cluster '" + found.state->cluster + "' answers");
    return unreachable;
  }
  node::backup_manifest head;
  head.cluster = found.state->cluster;
  head.slot_count = count;
  head.created = utc_now();
  head.version = GLOCAL_VERSION;
  auto writer = node::backup_writer::create(options.directory, std::move(head));
  if (!writer) {
    complain(writer.error());
    return usage;
  }
  const auto began = std::chrono::system_clock::now(); // which goes on while this machine sleeps
  set_heads sets;
  if (const auto code = sets.read(*found.state); code != done)
    return code;
  progress shown;
  std::uint64_t rows = 0;
  // The catalogue's head comes first: the rows that it names were written before it, and outlast it by a grace period.
  const auto first =
      store::slot_of(store::table::catalogue, model::keys::catalogue_head, static_cast<store::slot_id>(count));
  for (std::uint64_t copied = 0; copied < count; ++copied) {
    const auto added = slots.copy((first + copied) % count, sets, *writer);
    if (!added)
      return added.error();
    rows += added->entries;
    shown.show(copied + 1, count, "backup: " + std::to_string(rows) + " rows");
  }
  progress::clear();
  const bool is_past_grace = std::chrono::system_clock::now() - began >=
                             std::min<std::chrono::seconds>(actors::dead_row_grace, actors::set_collector::grace) / 2;
  const auto finished = writer->finish();
  if (!finished) {
    complain(finished.error());
    return failed;
  }
  std::cout << rows << " rows of " << count << " slots are in " << options.directory << '\n';
  if (const auto fault = is_past_grace ? catalogue_fault_in(options.directory) : std::string{}; !fault.empty()) {
    complain("the catalogue changed during this long backup, which lacks a part of it (" + fault +
             "); make another backup");
    return partial;
  }
  if (const auto fault = is_past_grace ? node::set_fault_in(options.directory) : std::string{}; !fault.empty()) {
    complain("a set changed during this long backup (" + fault + "); make another backup");
    return partial;
  }
  return done;
}

namespace {

int write_acceptance(store_nodes& nodes) {
  const api::store_batch_request body{.operations = {{.operation = "put",
                                                      .table = "placement",
                                                      .key = std::string{model::acceptance::key},
                                                      .value = model::acceptance::value(model::acceptance::now())}},
                                      .repeat = true};
  const auto reply = nodes.ask(api::store_routes.batch, {.body = fields::to_json(body)}, true);
  return reply.status == 200 ? done : complain_of(reply);
}

using row_list = std::vector<node::backup_row>;
using batch_reply = replied<api::store_batch_result>;

bool can_be_named(const node::backup_row& row) {
  const auto key = from_base64(row.key);
  return store::parse_table(row.table) && key && !key->empty() && key->size() <= store::limits::key_bytes;
}

/// The ways through a backup's rows, in batches of the API; several slots at a time.
class restorer {
public:
  restorer(const store_nodes& nodes, const node::backup_reader& from, const restore_options& options)
      : nodes_{nodes}, from_{from}, options_{options} {}

  /// Rows that hang on a lease are a running node's, and neither in the way nor written over.
  struct difference {
    std::uint64_t same = 0, absent = 0, owned = 0;
    /// Without a lease: with another value, and those that the backup has not.
    std::uint64_t other = 0, foreign = 0;
    /// Of other.
    std::string example;
  };

  /// How the store is different from the backup.
  int compare(difference& out) {
    std::uint64_t there = 0;
    std::set<std::string> in_use;
    for (const auto each : store::all_tables)
      if (const std::string name{store::name(each)}; !is_derived(name))
        if (const auto code = count(name, there, in_use); code != done)
          return code;
    const auto code = walk("checking", [&](store_nodes& by, row_list& rows) {
      // One that can't be a row is asked for, to be refused before anything is written.
      const auto absent =
          std::erase_if(rows, [&](const auto& row) { return !in_use.contains(row.table) && can_be_named(row); });
      const auto reply = call(by, rows, false);
      const std::lock_guard lock{mutex_};
      out.absent += absent;
      return each_result(reply, rows, [&](const node::backup_row& row, const api::store_operation_result& result) {
        if (!result.found)
          ++out.absent;
        else if (!result.found->lease.empty())
          ++out.owned;
        else if (result.found->value_base64 == row.value)
          ++out.same;
        else if (out.other++ == 0)
          out.example = "table " + row.table + ", key (base64) " + row.key;
        return done;
      });
    });
    // While others write, rows may come and go between the two counts.
    out.foreign = there - std::min(there, out.same + out.other);
    count_catalogue(out);
    return code;
  }

  struct outcome {
    std::uint64_t written = 0;
    /// Somebody else's came first; their leases were given again, and ended.
    std::uint64_t refused = 0, lapsed = 0;
  };

  /// A lease is given again when a row finds it missing, and once: a thousand edges have rows in each slot, and when
  /// nobody renews it, what was written goes anyway.
  int write(outcome& out) {
    return walk("restore", [&](store_nodes& by, row_list& rows) {
      const auto sent = clock::now();
      std::map<std::string, row_list> without_lease;
      auto code = write(by, rows, out, [&](const node::backup_row& row) {
        without_lease[row.lease].push_back(row);
        return done;
      });
      // Some at a time, lest the first end before the last is given.
      for (auto next = without_lease.begin(); next != without_lease.end() && code == done && !was_interrupted();) {
        std::vector<std::string> leases;
        row_list theirs;
        for (; next != without_lease.end() && leases.size() < leases_at_once; ++next) {
          leases.push_back(next->first);
          std::ranges::move(next->second, std::back_inserter(theirs));
        }
        code = grant(by, leases, sent);
        if (code == done)
          code = write(by, theirs, out, [](const node::backup_row&) {
            complain("a lease expired during the restore; run the restore again");
            return failed;
          });
      }
      return code;
    });
  }

  /// Last, so that the MANO finds the instances of its classes.
  int write_catalogue(outcome& out) {
    const auto code = catalogue_.write(nodes_, options_.overwrite);
    out.written += code == done && catalogue_.compare() != catalogue_restore::difference::not_in_backup;
    return code;
  }

private:
  struct known_lease {
    std::uint64_t ttl_ms = 0;
    /// When the last grant was answered, and the earliest that it ends.
    clock::time_point granted = clock::time_point::min(), ends = clock::time_point::max();
  };
  /// Called on any thread. @return an exit code; the reason is printed.
  using batch_use = std::function<int(store_nodes&, row_list&)>;

  /// The whole catalogue counts as one row.
  void count_catalogue(difference& out) const {
    using enum catalogue_restore::difference;
    const auto verdict = catalogue_.compare();
    out.absent += verdict == absent;
    out.same += verdict == same;
    out.foreign += verdict == not_in_backup && catalogue_.in_store.head;
    if (verdict == other && out.other++ == 0)
      out.example = "its catalogue is another";
  }

  /// @param has_no_lease of a row whose lease is missing and has not run out; called with mutex_ held.
  int write(store_nodes& by, const row_list& rows, outcome& out,
            const std::function<int(const node::backup_row&)>& has_no_lease) {
    const auto reply = call(by, rows, true);
    const std::lock_guard lock{mutex_};
    return each_result(reply, rows, [&](const node::backup_row& row, const api::store_operation_result& result) -> int {
      const auto& [code, found] = result;
      if (code == "no_such_lease" && clock::now() < leases_[row.lease].ends)
        return has_no_lease(row);
      if (code == "no_such_lease")
        ++out.lapsed;
      else if (code == "ok" || (found && found->value_base64 == row.value))
        ++out.written;
      else if (!found || found->lease.empty()) // one that hangs on a lease is a running node's
        ++out.refused;
      return done;
    });
  }

  /// Those that no other thread has given `since`.
  int grant(const store_nodes& by, const std::vector<std::string>& leases, clock::time_point since) {
    side_by_side(leases.size(), leases_at_once, [&](std::size_t index) {
      std::unique_lock lock{mutex_};
      auto& known = leases_[leases[index]];
      if (known.granted > since)
        return;
      const api::store_lease body{leases[index], std::chrono::milliseconds{known.ttl_ms}};
      lock.unlock();
      const auto asked = clock::now();
      const auto reply = store_nodes{by}.ask(api::store_routes.grant_lease, {.body = fields::to_json(body)}, true);
      lock.lock();
      if (reply.status == 200) {
        known.granted = clock::now();
        known.ends = asked + std::chrono::milliseconds{known.ttl_ms};
      } else if (code_ == done) {
        code_ = complain_of(reply);
      }
    });
    const std::lock_guard lock{mutex_};
    return code_;
  }

  /// As one batch, or as smaller ones where that does not get through: a node waits 5 s for a request, in which a thin
  /// link carries less.
  [[nodiscard]] batch_reply call(store_nodes& by, std::span<const node::backup_row> rows, bool writes) {
    batch_reply out{{{}, 200}};
    while (!rows.empty()) {
      const auto part = rows.first(std::min<std::size_t>(rows.size(), most_rows_));
      auto reply = by.ask(api::store_routes.batch, {.body = body_of(part, writes)}, true);
      // A node that refuses a request before it is whole may hang up before that is heard.
      const bool may_be_too_large = reply.status == 408 || reply.status == 413 || (reply.status == 0 && reply.unknown);
      if (may_be_too_large && part.size() > 1 && !was_interrupted()) {
        shrink_batches((part.size() + 3) / 4);
        continue;
      }
      if (reply.status != 200)
        return reply;
      std::ranges::move(reply.body.results, std::back_inserter(out.body.results));
      rows = rows.subspan(part.size());
    }
    return out;
  }

  void shrink_batches(std::size_t to) {
    const std::lock_guard lock{mutex_};
    if (to >= most_rows_)
      return;
    most_rows_ = to;
    complain("a batch failed; continuing with " + std::to_string(to) + " rows at a time");
  }

  /// Nobody else writes these rows, so it does no harm when one is written twice.
  [[nodiscard]] std::string body_of(std::span<const node::backup_row> rows, bool writes) const {
    api::store_batch_request out{.encoding = "base64", .timeout_ms = 5s, .repeat = true, .brief = true};
    out.operations.reserve(rows.size());
    for (const auto& row : rows) {
      auto& one = out.operations.emplace_back();
      // What hangs on a lease goes with it: it must not take the place of a running node's row.
      one.operation = !writes ? "get" : options_.overwrite && row.lease.empty() ? "put" : "put-if-absent";
      one.table = row.table;
      one.key_base64 = row.key;
      if (writes)
        one.value_base64 = row.value;
      if (writes && !row.lease.empty())
        one.lease = row.lease;
    }
    return fields::to_json(out);
  }

  /// Says nothing once another thread has said why it ends. REQUIRES: mutex_ is held.
  int each_result(const batch_reply& reply, const row_list& rows,
                  const std::function<int(const node::backup_row&, const api::store_operation_result&)>& use) {
    if (code_ != done)
      return code_;
    if (reply.status != 200)
      return code_ = complain_of(reply);
    const auto& results = reply.body.results;
    if (results.size() != rows.size()) {
      complain("a node returned " + std::to_string(results.size()) + " results for " + std::to_string(rows.size()) +
               " operations");
      return code_ = failed;
    }
    for (std::size_t i = 0; i < rows.size() && code_ == done; ++i)
      code_ = use(rows[i], results[i]);
    return code_;
  }

  /// Adds its rows without a lease to `total`, and its name to `in_use` if it has any at all.
  int count(const std::string& table, std::uint64_t& total, std::set<std::string>& in_use) {
    std::string continuation;
    progress shown;
    do {
      shown.show("reading table " + table + " of the store");
      const auto reply = nodes_.ask(
          api::store_routes.scan,
          {"table=" + table + "&encoding=base64" + (continuation.empty() ? "" : "&continuation=" + continuation)},
          true);
      if (reply.status != 200)
        return complain_of(reply);
      for (const auto& row : reply.body.entries) {
        in_use.insert(table);
        if (auto entry = catalogue_row_of(row))
          catalogue_.in_store.add(std::move(*entry));
        else
          total += row.lease.empty();
      }
      continuation = reply.body.continuation;
      if (was_interrupted())
        return interrupted;
    } while (!continuation.empty());
    return done;
  }

  int walk(const std::string& what, const batch_use& use) {
    const auto& slots = from_.manifest().slots;
    progress shown;
    std::atomic<std::size_t> next = 0;
    std::uint64_t finished = 0, rows = 0; // guarded by mutex_
    const auto use_and_say = [&](store_nodes& by, row_list& batch) {
      const auto count = batch.size();
      const auto code = use(by, batch);
      const std::lock_guard lock{mutex_};
      shown.show(finished, slots.size(), what + ": " + std::to_string(rows += count) + " rows");
      return code;
    };
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < slots_at_once; ++i, nodes_.next())
      threads.emplace_back([&, self = nodes_]() mutable {
        for (auto slot = next++; slot < slots.size() && walk(slots[slot], self, use_and_say); slot = next++) {
          const std::lock_guard lock{mutex_};
          ++finished;
        }
      });
    threads.clear();
    return was_interrupted() ? interrupted : code_;
  }

  /// @return whether to go on with another slot.
  bool walk(const node::backup_slot& slot, store_nodes& self, const batch_use& use) {
    row_list batch;
    std::size_t bytes = 0;
    bool goes_on = true;
    const auto flush = [&] {
      goes_on = goes_on && (batch.empty() || use(self, batch) == done) && !was_interrupted();
      batch.clear();
      bytes = 0;
      return goes_on;
    };
    const auto read = from_.read(
        slot,
        [&](const node::backup_lease& lease) {
          const std::lock_guard lock{mutex_};
          leases_[lease.id].ttl_ms = lease.ttl_ms;
          return true;
        },
        [&](const node::backup_row& row) {
          if (is_derived(row.table))
            return true;
          if (auto entry = catalogue_row_of(row)) {
            const std::lock_guard lock{mutex_};
            catalogue_.in_backup.add(std::move(*entry));
            return true;
          }
          bytes += row.key.size() + row.value.size();
          batch.push_back(row);
          return (batch.size() < batch_rows && bytes < batch_bytes) || flush();
        });
    if (read)
      return flush();
    const std::lock_guard lock{mutex_};
    complain(read.error());
    code_ = failed;
    return false;
  }

  store_nodes nodes_;
  const node::backup_reader& from_;
  const restore_options& options_;
  /// Guards `leases_`, `catalogue_`, `code_`, standard error, and what a walk adds up.
  std::mutex mutex_;
  /// Of the slots so far.
  std::map<std::string, known_lease> leases_;
  catalogue_restore catalogue_;
  int code_ = done;
  /// Changed with mutex_ held.
  std::atomic<std::size_t> most_rows_ = batch_rows;
};

} // namespace

int store_accept(const std::string& cluster) {
  int code = done;
  store_options how;
  how.cluster = cluster;
  auto nodes = store_nodes::find(how, code, store_nodes::among::with_store);
  if (!nodes)
    return code;
  if (code = write_acceptance(*nodes); code == done)
    std::cout << "edges now give up the services and sets that the store has lost\n";
  return code;
}

int store_restore(const restore_options& options) {
  const auto from = node::backup_reader::open(options.directory);
  if (!from) {
    complain(from.error());
    return usage;
  }
  int code = done;
  store_options how;
  how.cluster = options.cluster;
  how.timeout_s = batch_patience_s;
  auto nodes = store_nodes::find(how, code, store_nodes::among::with_store);
  if (!nodes)
    return code;
  nodes->limit_attempts(node_patience);
  watch_signals();
  const auto& manifest = from->manifest();
  if (manifest.cluster != nodes->state().cluster && !options.any_cluster) {
    complain(options.directory + " is a backup of cluster '" + manifest.cluster + "', not of '" +
             nodes->state().cluster + "'; --any-cluster restores it anyway");
    return usage;
  }
  restorer work{*nodes, *from, options};
  restorer::difference now;
  if (code = work.compare(now); code != done)
    return code;
  std::cerr << "glocal: the backup of " << manifest.created << " has " << now.same + now.absent + now.other + now.owned
            << " rows to restore: " << now.absent << " are not in the store, " << now.same
            << " are there with the same value, " << now.owned << " belong to running nodes, " << now.other
            << " have another value; " << now.foreign << " other rows are in the store\n";
  if (now.other + now.foreign > 0 && !options.overwrite) {
    complain("the store is not empty" + (now.example.empty() ? "" : " (" + now.example + ")") +
             "; --overwrite replaces rows that differ from the backup, and keeps all others");
    return failed;
  }
  if (options.dry_run)
    return done;
  restorer::outcome end;
  if (code = work.write(end); code == done)
    code = work.write_catalogue(end);
  if (code == done)
    code = write_acceptance(*nodes);
  if (code != done && code != partial) {
    complain("the restore stopped early; the rows written so far stay; run it again to continue");
    return code;
  }
  std::cout << end.written << " rows are in the store as the backup has them\n";
  if (end.lapsed > 0)
    std::cout << end.lapsed << " rows are left out: their leases expired because no owner renewed them\n";
  if (end.refused > 0) {
    complain(std::to_string(end.refused) + " rows were not restored: another client wrote them meanwhile");
    return partial;
  }
  return code;
}

} // namespace glocal::cli
