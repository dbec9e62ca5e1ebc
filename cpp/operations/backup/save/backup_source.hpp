// The cluster as a backup reads it: signed states, and blocks from any node that has them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/proofs/verifier.hpp"
#include "core/ledger/block.hpp"
#include "operations/backup/save/timeouts.hpp"
#include "operations/backup/save/unlogged_state.hpp"

namespace paxledger::backup {

// The pause before a backup asks again those nodes that are repairing their files.
inline constexpr Duration kBackupRetryPause = std::chrono::milliseconds(200);

// Each state that it gives is signed by a majority, and has every write that was acknowledged
// before open(), if is_current(). Errors of all functions: unverified, io, those of calls. They
// ask again for what has timed out (timeouts.hpp).
class BackupSource {
 public:
  // `verifier` must use the client of `nodes`. The nodes and the observer must outlive the result.
  [[nodiscard]] static Result<BackupSource> open(const Nodes& nodes,
                                                 std::shared_ptr<client::Verifier> verifier,
                                                 const Observer& observer);

  [[nodiscard]] client::Client& client() const { return nodes_->client; }
  [[nodiscard]] const Observer& observer() const { return *observer_; }
  [[nodiscard]] const std::string& name_of(std::size_t endpoint) const {
    return nodes_->names[endpoint];
  }
  // Lists the nodes that answered at the start, the ready ones first.
  [[nodiscard]] const std::vector<std::size_t>& endpoints() const { return endpoints_; }
  [[nodiscard]] const ledger::ClusterKeys& keys() const { return *trust_.keys; }
  [[nodiscard]] ClusterId cluster() const { return keys().cluster; }
  [[nodiscard]] bool keeps_first_block() const { return keeps_first_block_; }
  [[nodiscard]] bool is_current() const { return !unlogged_ || unlogged_->is_current; }
  // Tells whether the states are proven to continue the checkpoint that the client remembers.
  [[nodiscard]] bool is_history_checked() const { return is_history_checked_; }

  // Returns the proofs of all entries.
  [[nodiscard]] Result<std::shared_ptr<client::Spool>> fetch_state();
  // Returns the proof of sealed_range(), in no older state than the last one.
  [[nodiscard]] Result<std::string> fetch_seal();
  // If `take` finds a block `unverified`, it gets that of another node. Further errors: pruned;
  // not_found, if a node should have a block, and none can read it; timeout, if none answers;
  // those of `take`.
  [[nodiscard]] Result<void> read_blocks(
      Height first, Height last, const std::function<Result<void>(const ledger::Block&)>& take);

 private:
  BackupSource(const Nodes& nodes, const Observer& observer)
      : nodes_(&nodes), observer_(&observer) {}

  // Returns whether full disks stop the writes.
  bool survey_nodes();
  Result<void> open_once(const client::CallOptions& call);
  Result<void> open_logged(const client::CallOptions& call);
  Result<void> open_unlogged();
  Result<std::string> prove_seal(const client::CallOptions& call);
  void skip_history_check(const Error& reason);
  [[nodiscard]] Result<void> check_is_newer(Height height) const;

  const Nodes* nodes_;
  const Observer* observer_;
  std::vector<std::size_t> endpoints_;
  bool keeps_first_block_ = false;
  std::shared_ptr<client::Verifier> verifier_;
  client::Trust trust_;
  bool is_history_checked_ = true;
  std::optional<UnloggedState> unlogged_;
};

}  // namespace paxledger::backup
