// Ranges of a tree. The keys of a range are those of the whole subtrees that hang between the paths
// to its two bounds. Reading lists these subtrees and makes no nodes. Cutting and grafting make new
// nodes from where the paths part, and share all others.
//
// On a deep path each node is a cache miss, so a path is followed once and then read from a vector.
//
// The results of depth_near() and the steps of a cursor decide whether a transaction is refused
// (core/kv/transactions/evaluation.hpp). Changing them needs a cluster version.
#include <algorithm>
#include <span>
#include <utility>

#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {
namespace {

// How far ahead a loop over listed nodes loads them into the cache.
constexpr std::size_t kNodesAhead = 8;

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

// The path from a node down to the first subtree whose keys are all on one side of a bound.
struct BoundPath {
  struct Turn {
    const TreeNode* node;
    const TreeNode* other;  // the child that the path does not take
    std::uint16_t position;
    std::uint8_t side;  // of the child that it takes
  };

  const NodePointer* end;
  std::size_t end_side;  // 0 if the keys of `end` are below the bound, otherwise 1
  std::vector<Turn> turns;
  std::size_t closest_depth = 0;  // of the leaf to which the bits of the bound lead
};

// Precondition: `top` is not null.
BoundPath path_to_bound(const NodePointer& top, std::string_view bound) {
  std::vector<BoundPath::Turn> turns;
  turns.reserve(Shortcuts::kStride);
  const TreeNode* at = top.get();
  while (!at->is_leaf()) {
    const std::size_t side = bit_of(bound, at->position());
    turns.push_back(
        {at, at->child(1 - side).get(), at->position(), static_cast<std::uint8_t>(side)});
    at = at->child(side).get();
  }
  const std::size_t closest_depth = turns.size();
  const std::string_view closest = at->entry().key;
  const std::size_t position = first_difference(bound, closest);
  while (!turns.empty() && turns.back().position >= position) turns.pop_back();
  const NodePointer& end = turns.empty() ? top : turns.back().node->child(turns.back().side);
  // All keys below `end` compare with the bound as the closest one does.
  return {&end, closest < bound ? 0U : 1U, std::move(turns), closest_depth};
}

using Subtrees = std::vector<const TreeNode*>;

// Lists the subtrees on one side of the bound from the top down, after `skipped` turns.
Subtrees subtrees_beside(const BoundPath& path, std::size_t side, std::size_t skipped) {
  Subtrees subtrees;
  subtrees.reserve(path.turns.size() - skipped + 1);
  for (const BoundPath::Turn& turn : std::span(path.turns).subspan(skipped)) {
    if (turn.side != side) subtrees.push_back(turn.other);
  }
  if (path.end_side == side) subtrees.push_back(path.end->get());
  return subtrees;
}

// The subtrees that have exactly the keys of a range.
struct RangeCover {
  // One side has the subtrees along the path to the start, and the other those along the path to
  // the end. Both go from the top down.
  std::array<Subtrees, 2> sides;
  std::size_t shared_turns = 0;  // of the two paths

  [[nodiscard]] bool empty() const { return sides[0].empty() && sides[1].empty(); }
};

RangeCover cover_of(const NodePointer& top, const KeyRange& range) {
  if (is_null(top) || range.is_empty()) return {};
  const BoundPath from = range.from.empty() ? BoundPath{&top, 1} : path_to_bound(top, range.from);
  const BoundPath to = range.to.empty() ? BoundPath{&top, 0} : path_to_bound(top, range.to);
  const std::size_t shorter = std::min(from.turns.size(), to.turns.size());
  std::size_t shared = 0;
  while (shared < shorter && from.turns[shared].side == to.turns[shared].side) ++shared;

  RangeCover cover{.shared_turns = shared};
  // Either the paths part, or one ends. Then its bound admits all keys below that node, or none.
  if (shared < shorter) {
    cover.sides = {subtrees_beside(from, 1, shared + 1), subtrees_beside(to, 0, shared + 1)};
  } else if (shared == from.turns.size()) {
    if (from.end_side == 1) cover.sides[1] = subtrees_beside(to, 0, shared);
  } else if (to.end_side == 0) {
    cover.sides[0] = subtrees_beside(from, 1, shared);
  }
  return cover;
}

// The depth of the last leaf below the bound (side 0) or of the next one; 0 if there is none.
std::size_t neighbour_depth(const BoundPath& path, std::size_t side) {
  std::size_t depth = path.turns.size();
  const TreeNode* at = path.end->get();
  if (path.end_side != side) {
    while (depth > 0 && path.turns[depth - 1].side == side) --depth;
    if (depth == 0) return 0;
    at = path.turns[depth - 1].other;
  }
  for (; !at->is_leaf(); ++depth) at = at->child(1 - side).get();
  return depth;
}

// Follows `key` for `depth` turns, in order to replace the subtree there.
NodePointer& edit_down_to(NodePointer& top, std::string_view key, std::size_t depth) {
  NodePointer* at = &top;
  for (; depth > 0; --depth) {
    const std::size_t side = bit_of(key, (*at)->position());
    at = &TreeNode::edit(*at)[side];
  }
  return *at;
}

struct Halves {
  NodePointer below;
  NodePointer rest;
};

Halves split(const NodePointer& top, std::string_view bound) {
  if (is_null(top) || bound.empty()) return {{}, top};
  const BoundPath path = path_to_bound(top, bound);
  Halves halves;
  auto& half = path.end_side == 0 ? halves.below : halves.rest;
  half = *path.end;
  for (auto turn = path.turns.rbegin(); turn != path.turns.rend(); ++turn) {
    if (std::cmp_greater(path.turns.rend() - turn, kNodesAhead)) {
      turn[kNodesAhead].node->prefetch();
      turn[kNodesAhead].other->prefetch();
    }
    if (turn->side == 0) {
      halves.rest = join(turn->position, std::move(halves.rest), turn->node->child(1));
    } else {
      halves.below = join(turn->position, turn->node->child(0), std::move(halves.below));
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
    : top_(std::move(top)), first_side_(reverse ? 1 : 0) {}

// The cursor counts the steps through a tree of only the keys of the range. That tree would join
// the subtrees of each side from the bottom up, and then the two sides. The cursor gets a null in
// place of each joining node, where it would pass that node.
Tree::Cursor Tree::walk(const KeyRange& range, bool reverse) const {
  const RangeCover cover = cover_of(root_, range);
  if (cover.empty()) return {};
  Cursor cursor(root_, reverse);
  const Subtrees& earlier = cover.sides[cursor.first_side_];
  const Subtrees& later = cover.sides[1 - cursor.first_side_];
  Subtrees& stack = cursor.subtrees_;
  stack.reserve(2 * (earlier.size() + later.size()));
  for (auto subtree = later.rbegin(); subtree != later.rend(); ++subtree) {
    stack.push_back(*subtree);
    if (subtree != later.rbegin()) stack.push_back(nullptr);
  }
  stack.insert(stack.end(), earlier.begin(), earlier.end());
  const std::size_t joins_above_first = later.empty() ? earlier.size() - 1 : earlier.size();
  stack.insert(stack.end(), joins_above_first, nullptr);
  return cursor;
}

std::size_t Tree::depth_near(std::string_view bound) const {
  if (is_null(root_)) return 0;
  const BoundPath path = path_to_bound(root_, bound);
  return std::max({path.closest_depth, neighbour_depth(path, 0), neighbour_depth(path, 1)});
}

TreeNode::Totals Tree::totals(const KeyRange& range) const {
  const RangeCover cover = cover_of(root_, range);
  if (cover.empty()) return {};
  shortcuts_.close();
  TreeNode::Totals sum;
  for (const Subtrees& subtrees : cover.sides) {
    for (std::size_t i = 0; i < subtrees.size(); ++i) {
      if (i + kNodesAhead < subtrees.size()) subtrees[i + kNodesAhead]->prefetch();
      const TreeNode::Totals totals = subtrees[i]->totals();
      sum.keys += totals.keys;
      sum.bytes += totals.bytes;
    }
  }
  return sum;
}

NodePointer Tree::cut(const KeyRange& range) {
  const RangeCover cover = cover_of(root_, range);
  if (cover.empty()) return {};
  // The node of the last shared turn has a child outside the range, so it does not become empty.
  const std::size_t depth = cover.shared_turns == 0 ? 0 : cover.shared_turns - 1;
  NodePointer& subtree = edit_down_to(root_, range.from, depth);
  const Halves at_start = split(subtree, range.from);
  Halves at_end = split_at_end(at_start.rest, range.to);
  const TreeNode::Totals totals = at_end.below->totals();
  size_ -= totals.keys;
  encoded_bytes_ -= totals.bytes;
  changed_bytes_ += totals.bytes + totals.keys * kKeyBytes;
  shortcuts_ = {};
  subtree = concatenate(at_start.below, at_end.rest);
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
  if (is_null(root_)) {
    root_ = std::move(top);
    return;
  }
  const std::string_view first = (*edge_of(top, 0).back())->entry().key;
  const BoundPath path = path_to_bound(root_, first);
  // All new keys take the same turns before the position of `top`.
  std::size_t depth = path.turns.size();
  while (depth > 0 && path.turns[depth - 1].position >= top->position()) --depth;
  NodePointer& subtree = edit_down_to(root_, first, depth);
  const Halves halves = split(subtree, first);
  subtree = concatenate(concatenate(halves.below, top), halves.rest);
}

}  // namespace paxledger::kv
