// A sorted map with a digest, and with copies that cost O(1): a copy-on-write Merkle crit-bit tree.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "core/kv/entry.hpp"
#include "core/kv/key_range.hpp"
#include "core/kv/tree/shortcuts.hpp"
#include "core/kv/tree/tree_node.hpp"

namespace paxledger::kv {

// Invariants:
//  1. The shape depends on the keys alone, so equal entries give equal digests.
//  2. A node that two trees share does not change, except that its digest and totals are stored.
//  3. A key of n bytes is at most 9 n + 1 nodes deep. Nothing recurses along a path.
//  4. Finding or changing a key takes about 2 Shortcuts::kStride steps, however deep it is. Only
//     the first walk along a path, and its first change after a copy, pass all its nodes.
//
// One thread at a time may use a tree, even to read. Copies may be used in different threads, but
// only one at a time may be hashed for the first time.
// Entries and cursors are valid until their tree changes.
class Tree {
 public:
  Tree() = default;
  // Makes a tree from the result of cut().
  explicit Tree(NodePointer top);

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::uint64_t encoded_bytes() const { return encoded_bytes_; }  // of all entries
  [[nodiscard]] const TreeNode* root() const { return root_.get(); }            // null if empty
  // An estimate, for a tree that shares nothing.
  [[nodiscard]] std::uint64_t memory_bytes() const { return encoded_bytes_ + size_ * kKeyBytes; }
  // What one entry adds to that: its key, its value and 144 bytes.
  [[nodiscard]] static std::uint64_t memory_of(const Entry& entry) {
    return entry.encoded_size() + kKeyBytes;
  }
  [[nodiscard]] static std::uint64_t memory_of(TreeNode::Totals totals) {
    return totals.bytes + totals.keys * kKeyBytes;
  }
  // Only grows: by at least the memory that each change takes while a copy shares the nodes.
  [[nodiscard]] std::uint64_t changed_bytes() const { return changed_bytes_; }

  [[nodiscard]] std::optional<Entry> find(std::string_view key) const;
  // Also adds to `deep_steps` how many more nodes it passed than an ordinary key has above it.
  [[nodiscard]] std::optional<Entry> find(std::string_view key, std::size_t& deep_steps) const;
  // That number with other shortcuts, which are valid until the tree changes.
  [[nodiscard]] std::size_t deep_steps_to(std::string_view key, Shortcuts& shortcuts) const;
  // No key shares more of its first bits with `key`. Precondition: the tree is not empty.
  [[nodiscard]] std::string_view closest_key(std::string_view key) const;
  // The value of an entry of this tree, to keep. A large one is not copied.
  [[nodiscard]] SharedBytes share_value(const Entry& entry) const;
  // Loads the paths to these keys into the cache, all at the same time.
  void prefetch(std::span<const std::string_view> keys) const;

  // Precondition of all three: a key has at most kKeyBytesMax bytes.
  void put(const Entry& entry);
  void put_all(std::span<const Entry> entries);
  // Puts the next version of a key. Returns its leaves; the first is null if the key is new.
  std::pair<NodePointer, NodePointer> write(std::string_view key, std::string_view value,
                                            Revision revision, LeaseId lease = kNoLease);
  // Returns the leaf; null if there was none.
  NodePointer remove(std::string_view key);

  // The depth of the deepest leaf next to `bound`: what a range with that bound may have to pass.
  // It takes no shortcuts, so it is the same at every node.
  [[nodiscard]] std::size_t depth_near(std::string_view bound) const;
  // totals(), cut() and graft() cost the paths to the bounds, plus TreeNode::totals() of the range.
  [[nodiscard]] TreeNode::Totals totals(const KeyRange& range) const;
  // Removes the keys of the range, and returns them; null if there are none.
  NodePointer cut(const KeyRange& range);
  // Puts a leaf; or the result of cut(), whose range must have no keys.
  void graft(NodePointer top);

  // Gives entries in the order of their keys.
  class Cursor {
   public:
    std::optional<Entry> next();
    // How many inner nodes it has passed. A cursor takes no shortcuts.
    [[nodiscard]] std::size_t steps() const { return steps_; }

   private:
    friend class Tree;
    Cursor() = default;
    Cursor(NodePointer top, bool reverse);

    NodePointer top_;  // of walk()
    std::size_t first_side_ = 0;
    std::size_t steps_ = 0;
    std::vector<const TreeNode*> subtrees_;  // the next one last; a null only counts as a step
  };
  // Starts at the first key that is not below `from`.
  [[nodiscard]] Cursor seek(std::string_view from) const;
  // Gives the keys of the range, and no others. Destroy it before the tree changes.
  [[nodiscard]] Cursor walk(const KeyRange& range, bool reverse = false) const;

  // Called several times per millisecond, so that a background thread can let others run.
  using Pause = std::function<void()>;
  // Hashes the nodes that changed. All zero for an empty tree.
  [[nodiscard]] Digest digest(const Pause& pause = {}) const;
  // Empties the tree. If one thread frees a million nodes at once, malloc stalls the others.
  void clear(const Pause& pause);

  // Gives all entries in the order of their keys, and hashes them again to find corrupt memory.
  // Gives up each node that it has passed, so that a slow reader holds few overwritten values.
  class CheckingCursor {
   public:
    // Precondition: digest() was called.
    explicit CheckingCursor(Tree tree);
    // The entry is valid until the next call.
    std::optional<Entry> next();
    // Whether the entries so far match the digest of the tree.
    [[nodiscard]] bool is_intact() const { return is_intact_; }

   private:
    void descend();
    void check_leaves();

    std::vector<NodePointer> subtrees_;  // the next one last
    NodePointer leaf_;
    std::size_t checked_leaves_ = 0;  // of the next ones that store a digest
    bool is_intact_ = true;
  };

 private:
  static constexpr std::size_t kNodeBytes = 80;  // of an inner node, in malloc

  // That, and what a leaf takes in malloc beyond its encoded size.
  static constexpr std::size_t kKeyBytes = kNodeBytes + 32;

  struct Closest {
    const NodePointer* leaf;  // no other leaf shares more bits with the key
    unsigned parent = 0;      // the position of the leaf's parent, if the leaf has the key
    std::size_t deep_steps = 0;
  };
  // Precondition of both: the tree is not empty.
  [[nodiscard]] Closest find_closest(std::string_view key, Shortcuts& shortcuts) const;
  [[nodiscard]] Closest find_deep(std::string_view key, Shortcuts& shortcuts, Closest at) const;

  // Where a key is put.
  struct Place {
    const TreeNode* closest;  // null in an empty tree
    NodePointer* link;        // to `closest`, ready to be replaced; null if it is deep
  };
  Place place_of(std::string_view key);
  // Returns the leaf that it replaces, or null.
  NodePointer put_at(Place place, NodePointer leaf);
  // Follows `key` to the first node with `position` or a higher one, in order to replace that.
  // Precondition: a key of the tree equals `key` before `position`.
  NodePointer& edit_path(std::string_view key, unsigned position);
  [[nodiscard]] std::uint64_t shortcut_bytes_max() const {
    return (std::uint64_t{1} << 20) + encoded_bytes_ / 32;
  }

  NodePointer root_;
  mutable Shortcuts shortcuts_;
  std::size_t size_ = 0;
  std::uint64_t encoded_bytes_ = 0;
  std::uint64_t changed_bytes_ = 0;
};

}  // namespace paxledger::kv
