#include "core/kv/tree/tree_node.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <vector>

#include "core/ledger/sha256.hpp"

namespace paxledger::kv {
namespace {

// Smaller entries are hashed again when their digest is needed, which saves 32 bytes per key.
constexpr std::size_t kLargeEntryBytes = 512;
// A proof has the digests of up to nine leaves for each byte of its key.
constexpr std::size_t kLongKeyBytes = 128;

}  // namespace

// The key, the value, any lease and, if it is stored, the digest follow it in memory.
struct TreeNode::Leaf : TreeNode {
  std::uint32_t key_size;
  std::uint32_t value_size;
  Revision created;
  Revision revision;
  std::uint64_t version;  // as in the head of an entry

  [[nodiscard]] std::size_t lease_size() const { return version / kHasLease * sizeof(LeaseId); }

  [[nodiscard]] char* bytes() const { return reinterpret_cast<char*>(const_cast<Leaf*>(this) + 1); }
};

std::size_t first_difference(std::string_view a, std::string_view b) {
  const std::size_t at = shared_prefix_size(a, b);
  if (at == a.size() && at == b.size()) return kNoDifference;
  const std::size_t common = std::min(a.size(), b.size());
  const int bit = at == common ? 0 : 1 + std::countl_zero(static_cast<std::uint8_t>(a[at] ^ b[at]));
  return at * kBitsPerKeyByte + static_cast<std::size_t>(bit);
}

Digest value_digest(const Entry& entry) {
  if (entry.lease == kNoLease) return ledger::sha256({entry.value});
  std::string lease;
  append_le(lease, entry.lease.value());
  return ledger::sha256({lease, entry.value});
}

Digest leaf_digest(const Entry& entry, const Digest& value) {
  thread_local std::string bytes;  // saves an allocation
  bytes.assign(1, kLeafDomain);
  append_entry_head(bytes, entry);
  return ledger::sha256({bytes, value.view()});
}

Digest inner_digest(std::uint16_t position, const Digest& left, const Digest& right) {
  std::string head(1, kInnerDomain);
  append_le(head, position);
  return ledger::sha256({head, left.view(), right.view()});
}

NodePointer TreeNode::make_leaf(const Entry& entry) {
  const auto& [key, value, created, revision, version, lease] = entry;
  const bool has_lease = lease != kNoLease;
  const bool is_large =
      key.size() >= kLongKeyBytes || key.size() + value.size() >= kLargeEntryBytes;
  void* const memory =
      ::operator new(sizeof(Leaf) + key.size() + value.size() + (has_lease ? sizeof lease : 0) +
                     (is_large ? sizeof(Digest) : 0));
  auto* const leaf = new (memory) Leaf{{kLeaf, is_large},
                                       static_cast<std::uint32_t>(key.size()),
                                       static_cast<std::uint32_t>(value.size()),
                                       created,
                                       revision,
                                       has_lease ? version | kHasLease : version};
  char* const end =
      std::copy(value.begin(), value.end(), std::copy(key.begin(), key.end(), leaf->bytes()));
  if (has_lease) std::memcpy(end, &lease, sizeof lease);
  return NodePointer(leaf);
}

NodePointer TreeNode::make_inner(std::uint16_t position, NodePointer left, NodePointer right) {
  return NodePointer(new Inner{{position, true}, {std::move(left), std::move(right)}, 0, 0, {}});
}

void TreeNode::unshare(NodePointer& inner) {
  inner = make_inner(inner->position_, inner->child(0), inner->child(1));
}

// Without recursion, because clients choose the depth. Tree::clear() leaves null children.
void TreeNode::release(TreeNode* node) {
  Inner* waiting = nullptr;  // nodes whose right child is next, linked in place of their left one
  for (;;) {
    if (node != nullptr && node->references_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      if (!node->is_leaf()) {
        auto* const inner = static_cast<Inner*>(node);
        node = std::exchange(inner->children[0].node_, std::exchange(waiting, inner));
        continue;
      }
      ::operator delete(node);
    }
    if (waiting == nullptr) return;
    Inner* const done = waiting;
    waiting = static_cast<Inner*>(std::exchange(done->children[0].node_, nullptr));
    node = std::exchange(done->children[1].node_, nullptr);
    delete done;
  }
}

Entry TreeNode::entry() const {
  const auto& leaf = *static_cast<const Leaf*>(this);
  std::uint64_t lease = 0;
  if (leaf.version >= kHasLease)
    std::memcpy(&lease, leaf.bytes() + leaf.key_size + leaf.value_size, sizeof lease);
  return {{leaf.bytes(), leaf.key_size},
          {leaf.bytes() + leaf.key_size, leaf.value_size},
          leaf.created,
          leaf.revision,
          leaf.version % kHasLease,
          LeaseId(lease)};
}

TreeNode::Totals TreeNode::stored_totals() const {
  if (is_leaf()) return {1, entry().encoded_size()};
  const auto& inner = *static_cast<const Inner*>(this);
  return {inner.keys.load(std::memory_order_acquire),
          inner.key_bytes.load(std::memory_order_relaxed)};
}

// Threads that share the node store the same numbers.
void TreeNode::store_totals() const {
  const Totals left = child(0)->stored_totals();
  const Totals right = child(1)->stored_totals();
  const auto& inner = *static_cast<const Inner*>(this);
  inner.key_bytes.store(left.bytes + right.bytes, std::memory_order_relaxed);
  inner.keys.store(left.keys + right.keys, std::memory_order_release);
}

TreeNode::Totals TreeNode::totals() const {
  const auto is_counted = [](const TreeNode* node) { return node->stored_totals().keys != 0; };
  if (is_counted(this)) return stored_totals();
  for (std::vector path{this}; !path.empty();) {
    const TreeNode* const node = path.back();
    node->child(1)->prefetch(32);
    if (!is_counted(node->child(0).get())) {
      path.push_back(node->child(0).get());
    } else if (!is_counted(node->child(1).get())) {
      path.push_back(node->child(1).get());
    } else {
      node->store_totals();
      path.pop_back();
    }
  }
  return stored_totals();
}

Digest& TreeNode::stored_digest() const {
  if (!is_leaf()) return static_cast<const Inner*>(this)->stored;
  const auto& leaf = *static_cast<const Leaf*>(this);
  return *reinterpret_cast<Digest*>(leaf.bytes() + leaf.key_size + leaf.value_size +
                                    leaf.lease_size());
}

void TreeNode::prefetch_digest() const {
  if (stores_digest_) __builtin_prefetch(&stored_digest());
  asm volatile("");  // as in prefetch()
}

Digest TreeNode::compute_digest() const {
  if (is_leaf()) return leaf_digest(entry(), value_digest(entry()));
  return inner_digest(position_, child(0)->digest(), child(1)->digest());
}

void TreeNode::store_digest(const Digest& computed) const {
  stored_digest() = computed;
  if (!is_leaf()) store_totals();
  needs_hashing_ = false;
}

Digest TreeNode::digest() const {
  return stores_digest_ ? stored_digest() : compute_digest();
}

}  // namespace paxledger::kv
