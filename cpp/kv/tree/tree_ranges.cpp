// Ranges of a tree. Each operation makes new nodes along the paths to the bounds, and shares all
// others.
#include <algorithm>
#include <utility>

#include "kv/tree/tree.hpp"

namespace paxledger::kv {
namespace {

bool is_null(const NodePointer& node) {
  return node.get() == nullptr;
}

NodePointer join(std::uint16_t position, NodePointer left, NodePointer right) {
  if (is_null(left) || is_null(right)) return is_null(left) ? right : left;
  return TreeNode::make_inner(position, std::move(left), std::move(right));
}

// From `top` down to its first (side 0) or last leaf.
std::vector<const NodePointer*> edge_of(const NodePointer& top, std::size_t side) {
  std::vector edge{&top};
  while (!(*edge.back())->is_leaf()) edge.push_back(&(*edge.back())->child(side));
  return edge;
}

struct Halves {
  NodePointer below;
  NodePointer rest;
};

Halves split(const NodePointer& top, std::string_view bound) {
  if (is_null(top) || bound.empty()) return {{}, top};
  std::vector path{&top};
  while (!(*path.back())->is_leaf()) {
    const TreeNode* const node = path.back()->get();
    path.push_back(&node->child(bit_of(bound, node->position())));
  }
  const std::string_view closest = (*path.back())->entry().key;
  const std::size_t position = first_difference(bound, closest);
  while (path.size() > 1 && (*path[path.size() - 2])->position() >= position) path.pop_back();
  // All keys below the last node compare with the bound as the closest one does.
  Halves halves;
  auto& half = closest < bound ? halves.below : halves.rest;
  half = *path.back();
  for (path.pop_back(); !path.empty(); path.pop_back()) {
    const TreeNode* const node = path.back()->get();
    if (bit_of(bound, node->position()) == 0) {
      halves.rest = join(node->position(), std::move(halves.rest), node->child(1));
    } else {
      halves.below = join(node->position(), node->child(0), std::move(halves.below));
    }
  }
  return halves;
}

Halves split_at_end(const NodePointer& top, std::string_view to) {
  return to.empty() ? Halves{top, {}} : split(top, to);
}

// Precondition: all keys of `left` are below those of `right`.
NodePointer concatenate(const NodePointer& left, const NodePointer& right) {
  if (is_null(left) || is_null(right)) return is_null(left) ? right : left;
  auto lefts = edge_of(left, 1);
  auto rights = edge_of(right, 0);
  const auto position = static_cast<std::uint16_t>(
      first_difference((*lefts.back())->entry().key, (*rights.back())->entry().key));
  const auto take_lower_part = [position](std::vector<const NodePointer*>& edge) {
    const auto top = std::ranges::find_if(
        edge, [position](const NodePointer* node) { return (*node)->position() > position; });
    NodePointer part = **top;
    edge.erase(top, edge.end());
    return part;
  };
  NodePointer joined = join(position, take_lower_part(lefts), take_lower_part(rights));
  // Above that, the two edges interleave by their positions.
  while (!lefts.empty() || !rights.empty()) {
    const bool is_left = rights.empty() || (!lefts.empty() && (*lefts.back())->position() >
                                                                  (*rights.back())->position());
    auto& edge = is_left ? lefts : rights;
    const TreeNode* const node = edge.back()->get();
    edge.pop_back();
    joined = is_left ? join(node->position(), node->child(0), std::move(joined))
                     : join(node->position(), std::move(joined), node->child(1));
  }
  return joined;
}

}  // namespace

Tree::Tree(NodePointer top) : root_(std::move(top)) {
  const TreeNode::Totals totals = is_null(root_) ? TreeNode::Totals() : root_->totals();
  size_ = totals.keys;
  encoded_bytes_ = totals.bytes;
}

Tree::Cursor::Cursor(NodePointer top, bool reverse)
    : top_(std::move(top)), first_side_(reverse ? 1 : 0) {
  if (!is_null(top_)) subtrees_.push_back(top_.get());
}

Tree::Cursor Tree::walk(const KeyRange& range, bool reverse) const {
  return {split_at_end(split(root_, range.from).rest, range.to).below, reverse};
}

std::size_t Tree::depth_near(std::string_view bound) const {
  if (is_null(root_)) return 0;
  std::size_t deepest = 0;
  const TreeNode* at = root();
  for (; !at->is_leaf(); ++deepest) at = at->child(bit_of(bound, at->position())).get();
  const std::string_view closest = at->entry().key;
  const std::size_t position = first_difference(bound, closest);
  // The subtrees that end before the bound and begin at it, and their depths.
  std::array<std::pair<const TreeNode*, std::size_t>, 2> neighbours{};
  std::size_t depth = 0;
  for (at = root(); !at->is_leaf() && at->position() < position;) {
    const std::size_t side = bit_of(bound, at->position());
    neighbours[1 - side] = {at->child(1 - side).get(), ++depth};
    at = at->child(side).get();
  }
  neighbours[closest < bound ? 0 : 1] = {at, depth};
  for (const std::size_t side : {0U, 1U}) {
    auto [node, its_depth] = neighbours[side];
    for (; node != nullptr && !node->is_leaf(); ++its_depth) node = node->child(1 - side).get();
    deepest = std::max(deepest, its_depth);
  }
  return deepest;
}

TreeNode::Totals Tree::totals(const KeyRange& range) const {
  const Cursor cursor = walk(range);
  if (is_null(cursor.top_)) return {};
  shortcuts_.close();
  return cursor.top_->totals();
}

NodePointer Tree::cut(const KeyRange& range) {
  const Halves at_start = split(root_, range.from);
  Halves at_end = split_at_end(at_start.rest, range.to);
  if (is_null(at_end.below)) return {};
  const TreeNode::Totals totals = at_end.below->totals();
  size_ -= totals.keys;
  encoded_bytes_ -= totals.bytes;
  changed_bytes_ += totals.bytes + totals.keys * kKeyBytes;
  shortcuts_ = {};
  root_ = concatenate(at_start.below, at_end.rest);
  return std::move(at_end.below);
}

void Tree::graft(NodePointer top) {
  if (top->is_leaf()) {
    const Place place = place_of(top->entry().key);
    put_at(place, std::move(top));
    return;
  }
  const TreeNode::Totals totals = top->totals();
  size_ += totals.keys;
  encoded_bytes_ += totals.bytes;
  shortcuts_ = {};
  const Halves halves = split(root_, (*edge_of(top, 0).back())->entry().key);
  root_ = concatenate(concatenate(halves.below, top), halves.rest);
}

}  // namespace paxledger::kv
