#include "cli/history/pruning_watch.hpp"

#include <algorithm>

#include "cli/cluster/full_disks.hpp"

namespace paxledger::cli {
namespace {

constexpr auto kPruningPatience = std::chrono::seconds(5);
// Removing or archiving the files, and the next snapshots, take their time.
constexpr auto kPatienceAfterProgress = std::chrono::seconds(30);

std::string pruning_trouble(const Json& node) {
  const auto pruning = get_or(node, "pruning_error", std::string());
  if (!pruning.empty()) return "it cannot prune: " + escape(pruning);
  if (has_full_disk(node)) {
    return "its disk is full, and it has no further block file that is old enough and that two "
           "snapshots cover";
  }
  const auto snapshot = get_or(node, "snapshot_error", std::string());
  return snapshot.empty() ? "" : "it cannot write a snapshot: " + escape(snapshot);
}

}  // namespace

std::string PruningWatch::obstacle(std::size_t endpoint, const Json& node) {
  if (!get_or(node, "reachable", false)) return {};
  if (has_full_disk(node) && get_or(node, "snapshot", std::uint64_t{0}) == 0) {
    return "its disk is full, and it has no snapshot, so it needs all its blocks";
  }
  const auto now = std::chrono::steady_clock::now();
  const auto first_block = get_or(node, "first_block", std::uint64_t{0});
  Progress& progress =
      nodes_.try_emplace(endpoint, Progress{first_block, now + kPruningPatience}).first->second;
  if (first_block > progress.first_block) progress = {first_block, now + kPatienceAfterProgress};
  std::string trouble = pruning_trouble(node);
  if (trouble.empty())
    progress.waits_until = std::max(progress.waits_until, now + kPruningPatience);
  if (now < progress.waits_until) return {};
  return trouble;
}

}  // namespace paxledger::cli
