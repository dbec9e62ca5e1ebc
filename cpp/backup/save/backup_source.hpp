// The cluster as a backup reads it: signed states, and blocks from any node that has them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/connection.hpp"
#include "cli/recovery/unlogged_state.hpp"
#include "ledger/block.hpp"

namespace paxledger::cli {

// A backup waits so long before it asks nodes again that are repairing their files.
inline constexpr Duration kBackupRetryPause = std::chrono::milliseconds(200);

// What a backup lacks if its source is not current.
inline constexpr std::string_view kMayLackLastWrites =
    "it may lack the last writes: the nodes have no leader, and a voter is silent or has applied "
    "more";

// Each state that it gives is signed by a majority, and has every write that was acknowledged
// before open(), if is_current(). Errors of all functions: unverified, io, those of calls.
class BackupSource {
 public:
  // `keys_file` is a cluster.pub, or empty. The connection must outlive the result.
  [[nodiscard]] static Result<BackupSource> open(Connection& connection,
                                                 const std::string& keys_file);

  [[nodiscard]] Connection& connection() const { return *connection_; }
  // Lists the nodes that answered at the start, the ready ones first.
  [[nodiscard]] const std::vector<std::size_t>& endpoints() const { return endpoints_; }
  [[nodiscard]] const ledger::ClusterKeys& keys() const { return *trust_.keys; }
  [[nodiscard]] ClusterId cluster() const { return keys().cluster; }
  [[nodiscard]] bool keeps_first_block() const { return keeps_first_block_; }
  [[nodiscard]] bool is_unlogged() const { return unlogged_.has_value(); }
  [[nodiscard]] bool is_current() const { return !unlogged_ || unlogged_->is_current; }
  // Tells whether the states are proven to continue the checkpoint that the client remembers.
  [[nodiscard]] bool is_history_checked() const { return is_history_checked_; }

  // Returns the proofs of all entries.
  [[nodiscard]] Result<std::shared_ptr<client::Spool>> fetch_state();
  // Returns the proof of sealed_range(), in no older state than the last one.
  [[nodiscard]] Result<std::string> fetch_seal();
  // If `take` finds a block `unverified`, it gets that of another node. Further errors: pruned;
  // not_found, if a node should have a block, and none can read it; those of `take`.
  [[nodiscard]] Result<void> read_blocks(
      Height first, Height last, const std::function<Result<void>(const ledger::Block&)>& take);

 private:
  explicit BackupSource(Connection& connection) : connection_(&connection) {}

  // Returns whether full disks stop the writes.
  bool survey_nodes();
  Result<void> open_logged();
  Result<void> open_unlogged();
  void skip_history_check(const Error& reason);
  [[nodiscard]] Result<void> check_is_newer(Height height) const;

  Connection* connection_;
  std::vector<std::size_t> endpoints_;
  bool keeps_first_block_ = false;
  std::shared_ptr<client::Verifier> verifier_;
  client::Trust trust_;
  bool is_history_checked_ = true;
  std::optional<UnloggedState> unlogged_;
};

}  // namespace paxledger::cli
