// Shortcuts into the deep parts of a tree (docs/decisions/0030).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "core/kv/tree/tree_node.hpp"

namespace paxledger::kv {

// A cache from prefixes of keys to inner nodes. A walk starts at the longest prefix of its key, so
// it need not pass the thousands of nodes above. A tree without deep keys has no shortcuts.
//
// Invariants:
//  1. The node of a prefix has exactly the keys with this prefix below it, and its position is in
//     the byte that follows the prefix.
//  2. The node of an *open* shortcut and all nodes above it are not shared, and need hashing and
//     counting. So a change may begin there.
class Shortcuts {
 public:
  // Steps between two shortcuts. Ordinary keys are less deep.
  static constexpr std::size_t kStride = 64;

  Shortcuts() = default;
  ~Shortcuts() = default;
  // A copy of a tree shares its nodes. It starts without shortcuts, and closes those of `other`.
  Shortcuts(const Shortcuts& other) { other.close(); }
  Shortcuts& operator=(const Shortcuts& other) { return *this = Shortcuts(other); }
  Shortcuts(Shortcuts&&) noexcept = default;
  Shortcuts& operator=(Shortcuts&&) noexcept = default;

  [[nodiscard]] bool empty() const { return table_ == nullptr; }
  // The node of the longest prefix of `key`; null if there is none.
  [[nodiscard]] const TreeNode* find(std::string_view key) const;
  // Where a change of the path of `key` at `position` may begin; null: at the root. Removes the
  // shortcuts to the rest of that path.
  [[nodiscard]] const TreeNode* begin_change(std::string_view key, unsigned position);

  // Precondition: `key` has the prefix of `node`, and the parent's position is in an earlier byte.
  // Removes all others first if they take more than `bytes_max`.
  void add(std::string_view key, const TreeNode* node, bool is_open, std::uint64_t bytes_max);
  // No shortcut is open after this.
  void close() const {
    if (table_) ++table_->generation;
  }

 private:
  struct Target {
    const TreeNode* node;
    std::uint64_t open_in;  // this generation
  };
  struct Table {
    std::map<std::string, Target, std::less<>> targets;
    std::uint64_t bytes = 0;
    std::uint64_t generation = 1;
  };
  using Iterator = decltype(Table::targets)::iterator;

  [[nodiscard]] Iterator longest_prefix(std::string_view key) const;

  std::unique_ptr<Table> table_;
};

}  // namespace paxledger::kv
