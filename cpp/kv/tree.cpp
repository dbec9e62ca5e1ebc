#include "kv/tree.hpp"

#include <algorithm>
#include <bit>
#include <deque>
#include <memory>

#include "base/invariant.hpp"
#include "kv/command.hpp"

namespace paxledger::kv {
namespace {

static_assert((kKeyBytesMax + 1) * kBitsPerKeyByte < TreeNode::kLeaf);

constexpr std::size_t kCopiedValueBytesMax = 1024;
// How much is loaded ahead: an inner node without its digest, and a typical leaf.
constexpr std::size_t kLinkBytes = 24;
constexpr std::size_t kLeafBytes = 320;
constexpr std::ptrdiff_t kNodesAtOnce = 64;

// The first position at which two keys differ; TreeNode::kLeaf if they are equal.
std::uint16_t first_difference(std::string_view a, std::string_view b) {
  if (a == b) return TreeNode::kLeaf;
  const auto [in_a, in_b] = std::mismatch(a.begin(), a.end(), b.begin(), b.end());
  const bool one_ends = in_a == a.end() || in_b == b.end();
  const int bit = one_ends ? 0 : 1 + std::countl_zero(static_cast<std::uint8_t>(*in_a ^ *in_b));
  return static_cast<std::uint16_t>((in_a - a.begin()) * kBitsPerKeyByte + bit);
}

using Nodes = std::vector<const TreeNode*>;

template <class Pointer>
std::vector<Pointer> take_last(std::vector<Pointer>& nodes) {
  const auto first = nodes.end() - std::min(std::ssize(nodes), kNodesAtOnce);
  std::vector<Pointer> last(std::make_move_iterator(first), std::make_move_iterator(nodes.end()));
  nodes.erase(first, nodes.end());
  return last;
}

// In a large tree each node is a cache miss. This lets the processor load many at the same time.
void load_children(const auto& nodes) {
  const auto each_child = [&nodes](auto load) {
    for (const auto& node : nodes) {
      if (node->is_leaf()) continue;
      for (const std::size_t side : {0U, 1U}) load(node->child(side).get());
    }
  };
  each_child([](const TreeNode* child) { child->prefetch(); });
  each_child([](const TreeNode* child) {
    if (child->is_leaf()) child->prefetch(kLeafBytes);
  });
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
      for (const std::size_t side : {0U, 1U}) at[i]->child(side)->prefetch(kLinkBytes);
      at[i] = at[i]->child(bit_of(keys[i], at[i]->position())).get();
      descends = true;
    }
  }
  if (root() == nullptr) return;
  for (const TreeNode* leaf : at) leaf->prefetch(kLeafBytes);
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
    changed_bytes_ += kNodeBytes;
  }
  return *at;
}

void Tree::put_at(NodePointer& closest, NodePointer leaf) {
  const Entry entry = leaf->entry();
  invariant(entry.key.size() <= kKeyBytesMax, "the positions of a key fit into 16 bits");
  encoded_bytes_ += entry.encoded_size();
  changed_bytes_ += entry.encoded_size();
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
  put_at(edit_path(entry.key, TreeNode::kLeaf), TreeNode::make_leaf(entry));
}

// Allocates the leaves first. Then the inner nodes lie side by side, and a path touches few pages.
void Tree::put_all(std::span<const Entry> entries) {
  std::vector<NodePointer> leaves;
  for (const Entry& entry : entries) leaves.push_back(TreeNode::make_leaf(entry));
  for (NodePointer& leaf : leaves) {
    NodePointer& closest = edit_path(leaf->entry().key, TreeNode::kLeaf);
    put_at(closest, std::move(leaf));
  }
}

bool Tree::write(std::string_view key, std::string_view value, Revision revision) {
  NodePointer& closest = edit_path(key, TreeNode::kLeaf);
  Entry entry{key, value, revision, revision, 1};
  const bool is_new = closest.get() == nullptr || closest->entry().key != key;
  if (!is_new) {
    entry.created = closest->entry().created;
    entry.version += closest->entry().version;
  }
  put_at(closest, TreeNode::make_leaf(entry));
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
    changed_bytes_ += kNodeBytes;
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
    subtrees_.back()->prefetch();
  }
  return at->entry();
}

// Depth first, but for a group of nodes at a time.
Digest Tree::digest(const Pause& pause) const {
  struct Group {
    Nodes nodes;
    Nodes children;  // that must be hashed before them
  };
  if (root() == nullptr) return {};
  std::vector<Group> path;
  if (root_->needs_hashing()) path.push_back({{}, {root()}});
  for (std::size_t groups = 0; !path.empty();) {
    if (path.back().children.empty()) {
      for (const TreeNode* node : path.back().nodes) node->store_digest();
      path.pop_back();
      if (pause && ++groups % 8 == 0) pause();
      continue;
    }
    Group group{take_last(path.back().children), {}};
    load_children(group.nodes);
    for (const TreeNode* node : group.nodes) {
      if (node->is_leaf()) continue;
      for (const std::size_t side : {0U, 1U}) {
        if (node->child(side)->needs_hashing()) group.children.push_back(node->child(side).get());
      }
    }
    path.push_back(std::move(group));
  }
  return root_->digest();
}

void Tree::clear(const Pause& pause) {
  std::deque<NodePointer> nodes;
  if (root() != nullptr) nodes.push_back(std::exchange(*this, {}).root_);
  for (std::size_t done = 1; !nodes.empty(); nodes.pop_front(), ++done) {
    if (done % 1024 == 0) pause();
    if (std::ssize(nodes) > kNodesAtOnce) nodes[kNodesAtOnce]->prefetch();
    NodePointer& node = nodes.front();
    if (node->is_shared() || node->is_leaf()) continue;
    for (NodePointer& child : TreeNode::edit(node)) nodes.push_back(std::move(child));
  }
}

Tree::CheckingCursor::CheckingCursor(Tree tree) {
  if (tree.root() != nullptr) subtrees_.push_back(std::move(tree.root_));
}

std::optional<Entry> Tree::CheckingCursor::next() {
  if (subtrees_.empty()) return std::nullopt;
  while (!subtrees_.back()->is_leaf()) descend();
  leaf_ = std::move(subtrees_.back());
  subtrees_.pop_back();
  if (leaf_->stores_digest() && !leaf_->has_right_digest()) is_intact_ = false;
  return leaf_->entry();
}

// Replaces the next subtrees by their children.
void Tree::CheckingCursor::descend() {
  std::vector<NodePointer> nodes = take_last(subtrees_);
  load_children(nodes);
  for (NodePointer& node : nodes) {
    if (node->is_leaf()) {
      subtrees_.push_back(std::move(node));
      continue;
    }
    if (!node->has_right_digest()) is_intact_ = false;
    for (const std::size_t side : {1U, 0U}) subtrees_.push_back(node->child(side));
  }
}

}  // namespace paxledger::kv
