// A set of ranges that finds those around a key: an interval tree, as a treap.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/kv/key_range.hpp"

namespace paxledger::kv {

// Each operation takes about log(size) steps, and as many for each range that it finds.
class RangeIndex {
 public:
  // Small numbers, which are used again after erase().
  using Handle = std::uint32_t;

  [[nodiscard]] bool empty() const { return root_ == kNone; }
  Handle insert(KeyRange range);
  void erase(Handle handle);
  // Appends the ranges that begin at or below `last`, and end above `first`.
  void find(std::string_view first, std::string_view last, std::vector<Handle>& found) const {
    find_below(root_, first, last, found);
  }

 private:
  static constexpr Handle kNone = UINT32_MAX;

  struct Node {
    KeyRange range;
    std::uint64_t priority = 0;
    Handle left = kNone;
    Handle right = kNone;
    Handle last_end = kNone;  // the node of this subtree whose range ends last
  };

  [[nodiscard]] bool is_before(Handle a, Handle b) const;
  Handle update(Handle node);
  // Each returns the new top.
  Handle insert_below(Handle top, Handle node);
  Handle erase_below(Handle top, Handle node);
  Handle merge(Handle left, Handle right);
  void find_below(Handle top, std::string_view first, std::string_view last,
                  std::vector<Handle>& found) const;

  std::vector<Node> nodes_;
  std::vector<Handle> free_;
  Handle root_ = kNone;
  std::uint64_t inserted_ = 0;
};

}  // namespace paxledger::kv
