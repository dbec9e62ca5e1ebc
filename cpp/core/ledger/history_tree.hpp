// The RFC 6962 tree over the hashes of all blocks, without its leaves.
//
// A consistency proof from checkpoint m needs only the siblings along the path to leaf m. Those on
// the left are known at m. Each one on the right is complete at some later checkpoint. So a summary
// of some hundred bytes per checkpoint is enough, even after the blocks were pruned:
//
//   summary := left:bytes[32]*                   the perfect subtrees, one per bit set in the
//   height
//              { level:u8 right:bytes[32] }*     right siblings of the checkpoint before
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/digest.hpp"
#include "base/ids.hpp"

namespace paxledger::ledger {

struct HistorySummary {
  Height height;
  std::string_view bytes;
};

class HistoryTree {
 public:
  HistoryTree() = default;
  // The tree that gave this summary.
  explicit HistoryTree(const HistorySummary& summary);

  void append(const Digest& block_hash);
  [[nodiscard]] Digest root() const { return root_from(0); }
  // Makes the current height a checkpoint, and returns its summary.
  [[nodiscard]] std::string checkpoint();

  // Returns the summary of the first checkpoint at or above a height.
  using FindSummary = std::function<HistorySummary(Height)>;
  // The hashes of the consistency proof. Precondition: both are checkpoints, and older <= newer.
  [[nodiscard]] static std::string prove(Height older, Height newer, const FindSummary& find);

 private:
  // The root over the subtrees from number `first` on.
  [[nodiscard]] Digest root_from(std::size_t first) const;

  std::uint64_t size_ = 0;
  std::uint64_t checkpoint_ = 0;  // the size at the newest one
  std::vector<Digest> subtrees_;  // the largest first
  std::string right_siblings_;    // completed since that checkpoint
};

}  // namespace paxledger::ledger
