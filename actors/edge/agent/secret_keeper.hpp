#pragma once
// Keeps the cluster secret of the store (actors/model/secret_row.hpp) in an edge's switch and on its disk, and confirms
// each step of a rotation. Where the store has none it proposes the one from its disk, so that a store that is made
// anew changes nothing, or else a new one; the first proposal wins.
//
// Threading: it syncs a file, so on a node it has a thread of its own. State: rebuilt after a restart.

#include "actors/model/secret_row.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/shared/names.hpp"
#include "dataplane/overlay/secrets.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

namespace glocal::actors {

/// For a switch to start with: what a keeper has left in `file`. None when it is missing, or unfit, which is logged.
[[nodiscard]] dataplane::overlay_secrets kept_secrets(const std::filesystem::path& file);

class secret_keeper : public runtime::observed_actor {
public:
  secret_keeper(caf::actor_config& config, std::string node, std::filesystem::path file, caf::actor store_client,
                std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void follow(const store::watch_event& event);
  /// Proposes a secret, or adopts the store's. Harmless when repeated.
  void catch_up();
  void adopt(const model::secret_row& row);
  [[nodiscard]] bool keep_on_disk(const model::secret_row& row);
  void confirm(std::uint64_t step);
  void retry_soon();

  const std::string node_;
  const std::filesystem::path file_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  state_client state_{*this, directory_->find(store_cache_name)};
  std::optional<model::secret_row> in_store_, on_disk_;
  bool has_row_ = false, switch_has_secret_ = false, is_retry_due_ = false, is_disk_failing_ = false;
};

} // namespace glocal::actors
