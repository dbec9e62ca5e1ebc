// The nodes of a tree (core/kv/tree/tree.hpp), and their digests:
//
//   leaf  = SHA-256(0x02 head SHA-256([ lease:u64 ] value))             head: core/kv/entry.hpp
//   inner = SHA-256(0x03 position:u16 left right)
//
// The bits of a key are, for each byte, a 1 and its eight bits; then zeros. So no key is a prefix
// of another one, and bits sort as bytes do. A position counts these bits from 0.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/digest.hpp"
#include "core/kv/entry.hpp"

namespace paxledger::kv {

inline constexpr char kLeafDomain = '\x02';
inline constexpr char kInnerDomain = '\x03';
inline constexpr unsigned kBitsPerKeyByte = 9;

[[nodiscard]] inline std::size_t bit_of(std::string_view key, unsigned position) {
  const unsigned byte = position / kBitsPerKeyByte;
  const unsigned bits = byte < key.size() ? 256U | static_cast<std::uint8_t>(key[byte]) : 0U;
  return (bits >> (8 - position % kBitsPerKeyByte)) & 1U;
}

inline constexpr std::size_t kNoDifference = SIZE_MAX;
// The first position at which two keys differ, or kNoDifference.
[[nodiscard]] std::size_t first_difference(std::string_view a, std::string_view b);

// With the lease, which is not in the head, so that clients without leases can check neighbours.
[[nodiscard]] Digest value_digest(const Entry& entry);
[[nodiscard]] Digest leaf_digest(const Entry& entry, const Digest& value);
[[nodiscard]] Digest inner_digest(std::uint16_t position, const Digest& left, const Digest& right);

class NodePointer;

// An inner node or a leaf. Each is one allocation that counts its own references: with
// std::shared_ptr and std::string a key would take 130 bytes more.
class TreeNode {
 public:
  // Above all positions of inner nodes.
  static constexpr std::uint16_t kLeaf = UINT16_MAX;

  static NodePointer make_leaf(const Entry& entry);
  static NodePointer make_inner(std::uint16_t position, NodePointer left, NodePointer right);
  // The children of an inner node, to change them. Replaces the node by a copy first if another
  // tree refers to it. Precondition: this was done for all nodes above it.
  static std::array<NodePointer, 2>& edit(NodePointer& inner);
  // Precondition: edit() was called for this node, and it was not shared, hashed or counted since.
  [[nodiscard]] std::array<NodePointer, 2>& edit_again() const;

  [[nodiscard]] bool is_shared() const { return references_.load(std::memory_order_acquire) != 1; }
  [[nodiscard]] bool is_leaf() const { return position_ == kLeaf; }
  // The first position at which the keys below differ.
  [[nodiscard]] std::uint16_t position() const { return position_; }
  [[nodiscard]] const NodePointer& child(std::size_t side) const;
  [[nodiscard]] Entry entry() const;
  // Starts to load the first bytes of the node into the cache. An inner node has 72.
  void prefetch(std::size_t bytes = 72) const {
    const auto* const first = reinterpret_cast<const char*>(this);
    for (std::size_t at = 0; at < bytes; at += 64) __builtin_prefetch(first + at);
    __builtin_prefetch(first + bytes - 1);
    asm volatile("");  // GCC removes calls of functions that only prefetch
  }
  void prefetch_digest() const;

  // Sums over the leaves below a node.
  struct Totals {
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;  // encoded
  };
  // Inner nodes store them, so this visits only the nodes that changed since they were counted or
  // hashed. Thread-safe.
  [[nodiscard]] Totals totals() const;

  // Inner nodes store their digest, and so do leaves with a large key or value.
  [[nodiscard]] bool stores_digest() const { return stores_digest_; }
  [[nodiscard]] bool needs_hashing() const { return needs_hashing_; }
  // Precondition: no child needs hashing. store_digest() also needs stores_digest().
  [[nodiscard]] Digest compute_digest() const;
  void store_digest(const Digest& computed) const;
  // Precondition: !needs_hashing().
  [[nodiscard]] Digest digest() const;

 private:
  friend class NodePointer;
  struct Inner;
  struct Leaf;

  TreeNode(std::uint16_t position, bool stores_digest)
      : position_(position), stores_digest_(stores_digest), needs_hashing_(stores_digest) {}
  static void release(TreeNode* node);
  static void unshare(NodePointer& inner);
  [[nodiscard]] Totals stored_totals() const;  // no keys: unknown
  void store_totals() const;
  [[nodiscard]] Digest& stored_digest() const;

  std::atomic<std::uint32_t> references_ = 1;
  std::uint16_t position_;
  bool stores_digest_;
  mutable bool needs_hashing_;
};

// Owns one reference. Thread-safe in the way of std::shared_ptr.
class NodePointer {
 public:
  NodePointer() = default;
  NodePointer(const NodePointer& other) : node_(other.node_) {
    if (node_ != nullptr) node_->references_.fetch_add(1, std::memory_order_relaxed);
  }
  NodePointer(NodePointer&& other) noexcept : node_(std::exchange(other.node_, nullptr)) {}
  NodePointer& operator=(NodePointer other) noexcept {
    std::swap(node_, other.node_);
    return *this;
  }
  ~NodePointer() {
    if (node_ != nullptr) TreeNode::release(node_);
  }

  [[nodiscard]] const TreeNode* get() const { return node_; }
  const TreeNode* operator->() const { return node_; }

 private:
  friend class TreeNode;
  explicit NodePointer(TreeNode* node) : node_(node) {}

  TreeNode* node_ = nullptr;
};

struct TreeNode::Inner : TreeNode {
  std::array<NodePointer, 2> children;
  mutable std::atomic<std::uint64_t> keys;  // 0: not counted since the last change
  mutable std::atomic<std::uint64_t> key_bytes;
  mutable Digest stored;
};

inline const NodePointer& TreeNode::child(std::size_t side) const {
  return static_cast<const Inner*>(this)->children[side];
}

// A write calls it for each node of its path. In a large unit, GCC would run out of inlining.
[[gnu::always_inline]] inline std::array<NodePointer, 2>& TreeNode::edit(NodePointer& inner) {
  if (inner->is_shared()) unshare(inner);
  inner->needs_hashing_ = true;
  static_cast<Inner*>(inner.node_)->keys.store(0, std::memory_order_relaxed);
  return static_cast<Inner*>(inner.node_)->children;
}

inline std::array<NodePointer, 2>& TreeNode::edit_again() const {
  return static_cast<Inner*>(const_cast<TreeNode*>(this))->children;
}

}  // namespace paxledger::kv
