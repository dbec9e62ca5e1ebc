#include "tools/cli/history/pruning_watch.hpp"

#include <algorithm>

#include "operations/health/node_report.hpp"

namespace paxledger::cli {
namespace {

constexpr auto kWaitAfterTrouble = std::chrono::seconds(5);
// Removing or archiving the files, and the next snapshots, take their time.
constexpr auto kWaitAfterProgress = std::chrono::seconds(30);

std::string pruning_trouble(const NodeReport& node) {
  const std::string& pruning = node.pruning_error;
  if (!pruning.empty()) return "it cannot prune: " + escape(pruning);
  if (node.has_full_disk()) {
    return "its disk is full, and it has no further block file that is old enough and that two "
           "snapshots cover";
  }
  const std::string& snapshot = node.snapshot_error;
  return snapshot.empty() ? "" : "it cannot write a snapshot: " + escape(snapshot);
}

}  // namespace

std::string PruningWatch::obstacle(std::size_t endpoint, const NodeReport& node) {
  if (!node.is_reachable) return {};
  if (node.has_full_disk() && node.snapshot == 0) {
    return "its disk is full, and it has no snapshot, so it needs all its blocks";
  }
  const auto now = std::chrono::steady_clock::now();
  const std::uint64_t first_block = node.first_block.value_or(0);
  Progress& progress =
      nodes_.try_emplace(endpoint, Progress{first_block, now + kWaitAfterTrouble}).first->second;
  if (first_block > progress.first_block) progress = {first_block, now + kWaitAfterProgress};
  std::string trouble = pruning_trouble(node);
  if (trouble.empty())
    progress.waits_until = std::max(progress.waits_until, now + kWaitAfterTrouble);
  if (now < progress.waits_until) return {};
  return trouble;
}

}  // namespace paxledger::cli
