#pragma once
// A MANO's copy of table `instances`, with the progress of its step for each instance and the pause before the next.
//
// A step sets `is_busy`, and ends with settle(). Calls about an instance that is not there do nothing.
// Threading: one owner.

#include "actors/mano/known_instance.hpp"
#include "actors/model/codec.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace glocal::mano {

class instance_table {
public:
  /// A copy of an instance that no row leads to any more, and that no step will end.
  struct stray_copy {
    std::string node;
    model::terminate_request command;
  };

  instance_table(time_source now, error_sink note_error) : now_{std::move(now)}, note_error_{std::move(note_error)} {}

  /// A row that the watch has brought. @return nothing if it is not newer than what is known.
  [[nodiscard]] std::optional<std::vector<stray_copy>> follow(const std::string& name, model::vnf_instance row,
                                                              store::revision version);
  void erase(const std::string& name) { instances_.erase(name); }
  /// One whose row is about to be written for the first time. It is busy.
  known_instance& add(const model::vnf_instance& row);

  /// Its node has said that it runs.
  void confirm(const std::string& name);
  /// All nodes are to be asked again whether their instances run.
  void doubt_all();
  /// That node is, at once, and it has time to report them.
  void doubt_node(const std::string& node);
  /// Its report has gone.
  void await_report(const std::string& name);

  /// Its step is over. @param problem empty: none. After one the next step is put off, longer each time.
  void settle(const std::string& name, const std::string& problem);
  /// Its edge has tried it, and it did not come up: the next attempt is put off for longer than after other problems.
  void put_off_start(known_instance& instance);
  /// Those of these classes that have failed to start are tried again at once.
  void retry_starts(const std::set<std::string>& classes);

  /// Null if it is not there.
  [[nodiscard]] known_instance* find(const std::string& name);
  [[nodiscard]] std::map<std::string, known_instance>& all() noexcept { return instances_; }
  [[nodiscard]] const std::map<std::string, known_instance>& all() const noexcept { return instances_; }

private:
  time_source now_;
  error_sink note_error_;
  std::map<std::string, known_instance> instances_;
};

} // namespace glocal::mano
