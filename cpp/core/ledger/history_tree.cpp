#include "core/ledger/history_tree.hpp"

#include <bit>
#include <utility>

#include "base/byte_reader.hpp"
#include "core/ledger/merkle.hpp"

namespace paxledger::ledger {
namespace {

std::size_t subtree_count(std::uint64_t size) {
  return static_cast<std::size_t>(std::popcount(size));
}

Digest right_sibling(const HistorySummary& summary, int level) {
  ByteReader in(summary.bytes);
  in.bytes(subtree_count(summary.height.value()) * sizeof(Digest));
  while (!in.empty() && in.number<std::uint8_t>() != level) in.digest();
  return in.digest();
}

}  // namespace

HistoryTree::HistoryTree(const HistorySummary& summary)
    : size_(summary.height.value()), checkpoint_(size_), subtrees_(subtree_count(size_)) {
  ByteReader in(summary.bytes);
  for (Digest& subtree : subtrees_) subtree = in.digest();
}

void HistoryTree::append(const Digest& block_hash) {
  Digest right = merkle_leaf(block_hash.view());
  ++size_;
  for (int level = 0; level < std::countr_zero(size_); ++level) {
    if (size_ - (std::uint64_t{2} << level) < checkpoint_) {
      right_siblings_ += static_cast<char>(level);
      right_siblings_ += right.view();
    }
    right = merkle_node(subtrees_.back(), right);
    subtrees_.pop_back();
  }
  subtrees_.push_back(right);
}

Digest HistoryTree::root_from(std::size_t first) const {
  if (subtrees_.empty()) return merkle_root({});
  Digest root = subtrees_.back();
  for (std::size_t i = subtrees_.size() - 1; i > first; --i) {
    root = merkle_node(subtrees_[i - 1], root);
  }
  return root;
}

std::string HistoryTree::checkpoint() {
  checkpoint_ = size_;
  std::string summary;
  for (const Digest& subtree : subtrees_) summary += subtree.view();
  return summary + std::exchange(right_siblings_, {});
}

// SUBPROOF of RFC 6962 §2.1.2, from the root down, for the leaves [low, high).
std::string HistoryTree::prove(Height older, Height newer, const FindSummary& find) {
  const HistoryTree old_tree(find(older));
  const HistoryTree new_tree(find(newer));
  std::string proof;
  const auto prepend = [&proof](const Digest& hash) { proof.insert(0, hash.view()); };
  std::uint64_t low = 0;
  for (std::uint64_t high = newer.value(); high != older.value();) {
    const std::uint64_t middle = low + std::bit_floor(high - low - 1);
    if (older.value() > middle) {
      prepend(old_tree.subtrees_[subtree_count(low)]);
      low = middle;
    } else {
      prepend(std::has_single_bit(high - low)
                  ? right_sibling(find(Height(high)), std::countr_zero(high - middle))
                  : new_tree.root_from(subtree_count(middle)));
      high = middle;
    }
  }
  if (low > 0) prepend(old_tree.subtrees_.back());
  return proof;
}

}  // namespace paxledger::ledger
