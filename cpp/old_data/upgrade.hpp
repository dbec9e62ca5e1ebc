// Converts the stopped nodes of a cluster from directory format 1 (docs/decisions/0036).
//
//  1. Prepare. Write the whole old chain to <data_dir>/format-1.new, and the new files of each node
//     to node-N/upgrade.new. The old program can still run, so a later run repeats this.
//  2. Fence. Replace each identity by one that no program opens. A copy is in node-N/format-1.
//  3. Commit. Rename format-1.new to format-1. A later run continues from here.
//  4. Switch. In each node, move the old files to format-1, and the new ones into their place. The
//     new identity comes last, and replaces the fence.
//
// Each step is durable before the next. No old log or block is changed or removed, and files move
// only within the folder of their node, which may be a mount point or a link.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::old_data {

struct UpgradeOptions {
  std::string data_dir;
  std::string cluster;
  std::vector<NodeId> nodes;  // all, rising
  std::uint64_t log_segment_bytes = 0;
  std::uint64_t block_file_bytes = 0;
  bool accepts_loss = false;  // go on although a majority of the logs is lost
  std::function<void(const std::string&)> progress;
};

struct UpgradeReport {
  enum class Outcome : std::uint8_t { not_needed, upgraded, completed };
  Outcome outcome = Outcome::not_needed;  // completed: an earlier run had committed
  std::string history;                    // the folder of the old chain
  // The rest is known only to the run that commits.
  Height height;
  Digest head;
  std::uint64_t blocks_from_logs = 0;
  std::uint64_t keys = 0;
  Revision revision;
  std::string renamed_prefix;  // of keys that are reserved today; empty if there were none
  std::vector<std::string> warnings;
};

// Whether the cluster cannot start before upgrade(). Not so if only some nodes have old data.
[[nodiscard]] bool is_upgrade_due(const UpgradeOptions& options);

// Errors: configuration (a node runs, folders of another cluster or of both formats), no_quorum
// (too few logs), damaged (different histories), bad_request, io, disk_full.
[[nodiscard]] Result<UpgradeReport> upgrade(const UpgradeOptions& options);

}  // namespace paxledger::old_data
