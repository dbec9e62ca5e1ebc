#include "core/kv/tree/tree.hpp"

#include <algorithm>
#include <deque>
#include <memory>

#include "base/invariant.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/tree/node_digests.hpp"
#include "core/ledger/sha256_lanes.hpp"

namespace paxledger::kv {
namespace {

static_assert((kKeyBytesMax + 1) * kBitsPerKeyByte < TreeNode::kLeaf);

constexpr std::size_t kCopiedValueBytesMax = 1024;
// How much is loaded ahead: an inner node without its digest, and a typical leaf.
constexpr std::size_t kLinkBytes = 32;
constexpr std::size_t kLeafBytes = 320;
constexpr std::ptrdiff_t kNodesAtOnce = 64;

// A random walk: in a tree of any shape, it takes at most log2(keys) steps on average. Addresses
// serve as random numbers, which clients cannot know. No result depends on the leaf that it finds.
const NodePointer& any_leaf(const NodePointer& top) {
  const NodePointer* at = &top;
  while (!(*at)->is_leaf()) {
    const std::uint64_t address = reinterpret_cast<std::uintptr_t>(at->get());
    at = &(*at)->child((address * 0x9e3779b97f4a7c15) >> 63);
  }
  return *at;
}

bool begins_byte(unsigned position, unsigned parent) {
  return position / kBitsPerKeyByte != parent / kBitsPerKeyByte;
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

void store_digests(const Nodes& nodes) {
  const std::vector<Digest> digests = compute_digests(nodes);
  for (std::size_t i = 0; i < nodes.size(); ++i) nodes[i]->store_digest(digests[i]);
}

bool have_right_digests(const Nodes& nodes) {
  return std::ranges::equal(nodes, compute_digests(nodes), {}, &TreeNode::digest);
}

}  // namespace

Tree::Closest Tree::find_closest(std::string_view key, Shortcuts& shortcuts) const {
  Closest at{&root_};
  for (std::size_t steps = 0; !(*at.leaf)->is_leaf(); ++steps) {
    if (steps == Shortcuts::kStride) return find_deep(key, shortcuts, at);
    at.parent = (*at.leaf)->position();
    at.leaf = &(*at.leaf)->child(bit_of(key, at.parent));
  }
  return at;
}

// Continues from the inner node `at`, or from a shortcut, and adds shortcuts on its way.
Tree::Closest Tree::find_deep(std::string_view key, Shortcuts& shortcuts, Closest at) const {
  const TreeNode* node = shortcuts.find(key);
  std::size_t next_shortcut = node == nullptr ? 0 : Shortcuts::kStride;
  if (node == nullptr) node = at.leaf->get();
  for (;;) {
    at.parent = node->position();
    at.leaf = &node->child(bit_of(key, at.parent));
    node = at.leaf->get();
    ++at.deep_steps;
    if (node->is_leaf()) return at;
    if (at.deep_steps < next_shortcut || !begins_byte(node->position(), at.parent)) continue;
    // A walk tests single bits. If the key differs in one that it skipped, it would never notice.
    const NodePointer& sample = any_leaf(*at.leaf);
    if (first_difference(key, sample->entry().key) < node->position()) {
      return {&sample, 0, at.deep_steps};
    }
    shortcuts.add(key, node, false, shortcut_bytes_max());
    next_shortcut = at.deep_steps + Shortcuts::kStride;
  }
}

std::size_t Tree::deep_steps_to(std::string_view key, Shortcuts& shortcuts) const {
  return root() == nullptr ? 0 : find_closest(key, shortcuts).deep_steps;
}

std::string_view Tree::closest_key(std::string_view key) const {
  return (*find_closest(key, shortcuts_).leaf)->entry().key;
}

std::optional<Entry> Tree::find(std::string_view key) const {
  std::size_t deep_steps = 0;
  return find(key, deep_steps);
}

std::optional<Entry> Tree::find(std::string_view key, std::size_t& deep_steps) const {
  if (root() == nullptr) return std::nullopt;
  const Closest closest = find_closest(key, shortcuts_);
  deep_steps += closest.deep_steps;
  const Entry entry = (*closest.leaf)->entry();
  return entry.key == key ? std::optional(entry) : std::nullopt;
}

void Tree::prefetch(std::span<const std::string_view> keys) const {
  if (root() == nullptr) return;
  std::vector<const TreeNode*> at(keys.size(), root());
  bool descends = true;
  for (std::size_t depth = 0; depth < Shortcuts::kStride && std::exchange(descends, false);
       ++depth) {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (at[i]->is_leaf()) continue;
      // Copying a node counts a reference to both children.
      for (const std::size_t side : {0U, 1U}) at[i]->child(side)->prefetch(kLinkBytes);
      at[i] = at[i]->child(bit_of(keys[i], at[i]->position())).get();
      descends = true;
    }
  }
  for (const TreeNode* leaf : at) leaf->prefetch(kLeafBytes);
}

SharedBytes Tree::share_value(const Entry& entry) const {
  if (entry.value.size() <= kCopiedValueBytesMax) return SharedBytes::copy_of(entry.value);
  return {std::make_shared<NodePointer>(*find_closest(entry.key, shortcuts_).leaf), entry.value};
}

NodePointer& Tree::edit_path(std::string_view key, unsigned position) {
  NodePointer* at = &root_;
  unsigned parent = 0;
  if (const TreeNode* const start = shortcuts_.begin_change(key, position)) {
    parent = start->position();
    at = &start->edit_again()[bit_of(key, parent)];
  }
  for (std::size_t steps = 1; (*at)->position() < position; ++steps) {
    const unsigned here = (*at)->position();
    auto& children = TreeNode::edit(*at);
    changed_bytes_ += kNodeBytes;
    if (steps >= Shortcuts::kStride && begins_byte(here, parent)) {
      shortcuts_.add(key, at->get(), true, shortcut_bytes_max());
      steps = 0;
    }
    parent = here;
    at = &children[bit_of(key, here)];
  }
  return *at;
}

// In a tree without deep keys, one walk finds the leaf and prepares the path for its change.
Tree::Place Tree::place_of(std::string_view key) {
  if (root() == nullptr) return {nullptr, &root_};
  NodePointer* at = &root_;
  for (std::size_t left = shortcuts_.empty() ? Shortcuts::kStride : 0; !(*at)->is_leaf(); --left) {
    if (left == 0) return {find_closest(key, shortcuts_).leaf->get(), nullptr};
    const std::size_t side = bit_of(key, (*at)->position());
    at = &TreeNode::edit(*at)[side];
    changed_bytes_ += kNodeBytes;
  }
  return {at->get(), at};
}

NodePointer Tree::put_at(Place place, NodePointer leaf) {
  const Entry entry = leaf->entry();
  invariant(entry.key.size() <= kKeyBytesMax, "the positions of a key fit into 16 bits");
  encoded_bytes_ += entry.encoded_size();
  changed_bytes_ += entry.encoded_size();
  if (place.closest == nullptr) {
    size_ = 1;
    root_ = std::move(leaf);
    return {};
  }
  const std::size_t difference = first_difference(entry.key, place.closest->entry().key);
  if (difference == kNoDifference) {
    encoded_bytes_ -= place.closest->entry().encoded_size();
    NodePointer& link = place.link != nullptr ? *place.link : edit_path(entry.key, TreeNode::kLeaf);
    return std::exchange(link, std::move(leaf));
  }
  ++size_;
  const auto position = static_cast<std::uint16_t>(difference);
  NodePointer& sibling = edit_path(entry.key, position);
  if (bit_of(entry.key, position) == 0) {
    sibling = TreeNode::make_inner(position, std::move(leaf), sibling);
  } else {
    sibling = TreeNode::make_inner(position, sibling, std::move(leaf));
  }
  return {};
}

void Tree::put(const Entry& entry) {
  put_at(place_of(entry.key), TreeNode::make_leaf(entry));
}

// Allocates the leaves first. Then the inner nodes lie side by side, and a path touches few pages.
void Tree::put_all(std::span<const Entry> entries) {
  std::vector<NodePointer> leaves;
  for (const Entry& entry : entries) leaves.push_back(TreeNode::make_leaf(entry));
  for (NodePointer& leaf : leaves) {
    const Place place = place_of(leaf->entry().key);
    put_at(place, std::move(leaf));
  }
}

std::pair<NodePointer, NodePointer> Tree::write(std::string_view key, std::string_view value,
                                                Revision revision, LeaseId lease) {
  const Place place = place_of(key);
  Entry entry{key, value, revision, revision, 1, lease};
  const bool is_new = place.closest == nullptr || place.closest->entry().key != key;
  if (!is_new) {
    entry.created = place.closest->entry().created;
    entry.version += place.closest->entry().version;
  }
  NodePointer leaf = TreeNode::make_leaf(entry);
  NodePointer replaced = put_at(place, leaf);
  return {std::move(replaced), std::move(leaf)};
}

NodePointer Tree::remove(std::string_view key) {
  if (root() == nullptr) return {};
  const Closest closest = find_closest(key, shortcuts_);
  const Entry entry = (*closest.leaf)->entry();
  if (entry.key != key) return {};
  --size_;
  encoded_bytes_ -= entry.encoded_size();
  if (root_->is_leaf()) return std::exchange(root_, {});
  NodePointer leaf = *closest.leaf;
  NodePointer& parent = edit_path(key, closest.parent);
  parent = parent->child(1 - bit_of(key, closest.parent));
  return leaf;
}

Tree::Cursor Tree::seek(std::string_view from) const {
  Cursor cursor;
  if (root() == nullptr) return cursor;
  std::vector<const TreeNode*> path;
  path.reserve(Shortcuts::kStride);
  const TreeNode* at = root();
  for (; !at->is_leaf(); at = at->child(bit_of(from, at->position())).get()) path.push_back(at);
  cursor.steps_ = path.size();
  const std::string_view closest = at->entry().key;
  const std::size_t position = first_difference(from, closest);
  for (const TreeNode* node : path) {
    if (node->position() >= position) {
      at = node;
      break;
    }
    if (bit_of(from, node->position()) == 0) cursor.subtrees_.push_back(node->child(1).get());
  }
  // All keys below `at` compare with `from` as the closest one does.
  if (closest >= from) cursor.subtrees_.push_back(at);
  return cursor;
}

std::optional<Entry> Tree::Cursor::next() {
  if (subtrees_.empty()) return std::nullopt;
  // A null is an inner node that walk() did not have to make. A subtree always follows it.
  for (; subtrees_.back() == nullptr; subtrees_.pop_back()) ++steps_;
  const TreeNode* at = subtrees_.back();
  subtrees_.pop_back();
  for (; !at->is_leaf(); at = at->child(first_side_).get()) {
    subtrees_.push_back(at->child(1 - first_side_).get());
    subtrees_.back()->prefetch();
    ++steps_;
  }
  // What was prefetched some steps ago has arrived, and names what to load next.
  const TreeNode* const later = subtrees_.size() < 2 ? nullptr : subtrees_.end()[-2];
  if (later != nullptr && !later->is_leaf()) {
    later->child(0)->prefetch();
    later->child(1)->prefetch();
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
  shortcuts_.close();
  std::vector<Group> path;
  if (root_->needs_hashing()) path.push_back({{}, {root()}});
  for (std::size_t groups = 0; !path.empty();) {
    if (path.back().children.empty()) {
      store_digests(path.back().nodes);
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
  if (subtrees_.back()->stores_digest() && checked_leaves_ == 0) check_leaves();
  leaf_ = std::move(subtrees_.back());
  subtrees_.pop_back();
  if (leaf_->stores_digest()) --checked_leaves_;
  return leaf_->entry();
}

// Hashes the next large leaves together. Small ones were hashed with their parents.
void Tree::CheckingCursor::check_leaves() {
  Nodes leaves;
  for (auto node = subtrees_.rbegin(); node != subtrees_.rend() && (*node)->is_leaf(); ++node) {
    if ((*node)->stores_digest()) leaves.push_back(node->get());
    if (leaves.size() == ledger::kLanes) break;
  }
  if (!have_right_digests(leaves)) is_intact_ = false;
  checked_leaves_ = leaves.size();
}

// Replaces the next subtrees by their children.
void Tree::CheckingCursor::descend() {
  std::vector<NodePointer> nodes = take_last(subtrees_);
  load_children(nodes);
  Nodes inner_nodes;
  inner_nodes.reserve(nodes.size());
  for (NodePointer& node : nodes) {
    if (node->is_leaf()) {
      subtrees_.push_back(std::move(node));
      continue;
    }
    inner_nodes.push_back(node.get());
    for (const std::size_t side : {1U, 0U}) subtrees_.push_back(node->child(side));
  }
  if (!have_right_digests(inner_nodes)) is_intact_ = false;
}

}  // namespace paxledger::kv
