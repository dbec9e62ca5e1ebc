#include "kv/tree.hpp"

#include <algorithm>
#include <bit>
#include <functional>
#include <memory>

#include "base/invariant.hpp"
#include "kv/command.hpp"

namespace paxledger::kv {
namespace {

static_assert((kKeyBytesMax + 1) * kBitsPerKeyByte < TreeNode::kLeaf);

constexpr std::size_t kCopiedValueBytesMax = 1024;

// The first position at which two keys differ; TreeNode::kLeaf if they are equal.
std::uint16_t first_difference(std::string_view a, std::string_view b) {
  if (a == b) return TreeNode::kLeaf;
  const auto [in_a, in_b] = std::mismatch(a.begin(), a.end(), b.begin(), b.end());
  const bool one_ends = in_a == a.end() || in_b == b.end();
  const int bit = one_ends ? 0 : 1 + std::countl_zero(static_cast<std::uint8_t>(*in_a ^ *in_b));
  return static_cast<std::uint16_t>((in_a - a.begin()) * kBitsPerKeyByte + bit);
}

// Visits the nodes that `wanted` selects, children before their parents. In a large tree each node
// is a cache miss. Going level by level lets the processor load many at once.
template <class Wanted, class Visit>
void visit_bottom_up(const TreeNode* root, const Tree::Pause& pause, Wanted wanted, Visit visit) {
  constexpr std::size_t kAhead = 8;
  std::vector<const TreeNode*> nodes;
  const auto prefetch = [&nodes](std::size_t far, std::size_t near, std::size_t child_bytes)
      __attribute__((always_inline)) {
    if (far >= nodes.size()) return;
    __builtin_prefetch(nodes[far]);
    if (nodes[near]->is_leaf()) return;
    for (std::size_t at = 0; at < child_bytes; at += 64) {
      for (const std::size_t side : {0U, 1U}) {
        __builtin_prefetch(reinterpret_cast<const char*>(nodes[near]->child(side).get()) + at);
      }
    }
  };
  if (root != nullptr && wanted(*root)) nodes.push_back(root);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (pause && i % 4096 == 4095) pause();
    prefetch(i + 2 * kAhead, i + kAhead, 64);
    if (nodes[i]->is_leaf()) continue;
    for (const std::size_t side : {0U, 1U}) {
      const TreeNode* const child = nodes[i]->child(side).get();
      if (wanted(*child)) nodes.push_back(child);
    }
  }
  for (std::size_t i = nodes.size(); i-- > 0;) {
    if (pause && i % 512 == 511) pause();
    prefetch(i - 2 * kAhead, i - kAhead, 384);
    visit(*nodes[i]);
  }
}

}  // namespace

const NodePointer& Tree::closest_leaf(std::string_view key) const {
  const NodePointer* at = &root_;
  while (!(*at)->is_leaf()) at = &(*at)->child(bit_of(key, (*at)->position()));
  return *at;
}

std::optional<Entry> Tree::find(std::string_view key) const {
  if (root() == nullptr) return std::nullopt;
  const Entry entry = closest_leaf(key)->entry();
  return entry.key == key ? std::optional(entry) : std::nullopt;
}

void Tree::prefetch(std::span<const std::string_view> keys) const {
  std::vector<const TreeNode*> at(keys.size(), root());
  for (bool descends = root() != nullptr; std::exchange(descends, false);) {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (at[i]->is_leaf()) continue;
      // Copying a node counts a reference to both children.
      for (const std::size_t side : {0U, 1U}) __builtin_prefetch(at[i]->child(side).get());
      at[i] = at[i]->child(bit_of(keys[i], at[i]->position())).get();
      descends = true;
    }
  }
}

SharedBytes Tree::share_value(const Entry& entry) const {
  if (entry.value.size() <= kCopiedValueBytesMax) return SharedBytes::copy_of(entry.value);
  return {std::make_shared<NodePointer>(closest_leaf(entry.key)), entry.value};
}

NodePointer& Tree::edit_path(std::string_view key, unsigned position) {
  NodePointer* at = &root_;
  while (at->get() != nullptr && (*at)->position() < position) {
    const std::size_t side = bit_of(key, (*at)->position());
    at = &TreeNode::edit(*at)[side];
  }
  return *at;
}

void Tree::put_at(NodePointer& closest, const Entry& entry) {
  invariant(entry.key.size() <= kKeyBytesMax, "the positions of a key fit into 16 bits");
  NodePointer leaf = TreeNode::make_leaf(entry);
  encoded_bytes_ += entry.encoded_size();
  if (closest.get() == nullptr) {
    size_ = 1;
    closest = std::move(leaf);
    return;
  }
  const std::uint16_t position = first_difference(entry.key, closest->entry().key);
  if (position == TreeNode::kLeaf) {
    encoded_bytes_ -= closest->entry().encoded_size();
    closest = std::move(leaf);
    return;
  }
  ++size_;
  NodePointer& sibling = edit_path(entry.key, position);
  if (bit_of(entry.key, position) == 0) {
    sibling = TreeNode::make_inner(position, std::move(leaf), sibling);
  } else {
    sibling = TreeNode::make_inner(position, sibling, std::move(leaf));
  }
}

void Tree::put(const Entry& entry) {
  put_at(edit_path(entry.key, TreeNode::kLeaf), entry);
}

bool Tree::write(std::string_view key, std::string_view value, Revision revision) {
  NodePointer& closest = edit_path(key, TreeNode::kLeaf);
  Entry entry{key, value, revision, revision, 1};
  const bool is_new = closest.get() == nullptr || closest->entry().key != key;
  if (!is_new) {
    entry.created = closest->entry().created;
    entry.version += closest->entry().version;
  }
  put_at(closest, entry);
  return is_new;
}

void Tree::remove(std::string_view key) {
  const auto entry = find(key);
  if (!entry) return;
  --size_;
  encoded_bytes_ -= entry->encoded_size();
  if (root_->is_leaf()) {
    root_ = {};
    return;
  }
  for (NodePointer* at = &root_;;) {
    const std::size_t side = bit_of(key, (*at)->position());
    if ((*at)->child(side)->is_leaf()) {
      *at = (*at)->child(1 - side);
      return;
    }
    at = &TreeNode::edit(*at)[side];
  }
}

Tree::Cursor Tree::seek(std::string_view from) const {
  Cursor cursor;
  if (root() == nullptr) return cursor;
  const std::string_view closest = closest_leaf(from)->entry().key;
  const std::uint16_t position = first_difference(from, closest);
  const TreeNode* at = root();
  while (at->position() < position) {
    const std::size_t side = bit_of(from, at->position());
    if (side == 0) cursor.subtrees_.push_back(at->child(1).get());
    at = at->child(side).get();
  }
  // All keys below `at` compare with `from` as the closest one does.
  if (closest >= from) cursor.subtrees_.push_back(at);
  return cursor;
}

std::optional<Entry> Tree::Cursor::next() {
  if (subtrees_.empty()) return std::nullopt;
  const TreeNode* at = subtrees_.back();
  subtrees_.pop_back();
  for (; !at->is_leaf(); at = at->child(0).get()) {
    subtrees_.push_back(at->child(1).get());
    __builtin_prefetch(subtrees_.back());
  }
  return at->entry();
}

Digest Tree::digest(const Pause& pause) const {
  visit_bottom_up(root(), pause, std::mem_fn(&TreeNode::needs_hashing),
                  std::mem_fn(&TreeNode::store_digest));
  return root() == nullptr ? Digest() : root_->digest();
}

bool Tree::is_intact(const Pause& pause) const {
  bool intact = true;
  visit_bottom_up(root(), pause, std::mem_fn(&TreeNode::stores_digest),
                  [&](const TreeNode& node) { intact = intact && node.has_right_digest(); });
  return intact;
}

}  // namespace paxledger::kv
