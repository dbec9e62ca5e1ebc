#include "core/kv/changes/range_index.hpp"

#include <utility>

#include "base/prng.hpp"

namespace paxledger::kv {

RangeIndex::Handle RangeIndex::insert(KeyRange range) {
  if (free_.empty()) {
    free_.push_back(static_cast<Handle>(nodes_.size()));
    nodes_.emplace_back();
  }
  const Handle handle = free_.back();
  free_.pop_back();
  nodes_[handle] = {std::move(range), Prng(Seed{++inserted_}).next(), kNone, kNone, handle};
  root_ = insert_below(root_, handle);
  return handle;
}

void RangeIndex::erase(Handle handle) {
  root_ = erase_below(root_, handle);
  std::exchange(nodes_[handle], {});  // an assignment would keep the memory of its strings
  free_.push_back(handle);
}

bool RangeIndex::is_before(Handle a, Handle b) const {
  const int order = nodes_[a].range.from.compare(nodes_[b].range.from);
  return order != 0 ? order < 0 : a < b;
}

RangeIndex::Handle RangeIndex::update(Handle node) {
  Handle last = node;
  for (const Handle child : {nodes_[node].left, nodes_[node].right}) {
    if (child == kNone) continue;
    const Handle other = nodes_[child].last_end;
    const std::string& end = nodes_[last].range.to;
    if (!end.empty() && nodes_[other].range.ends_after(end)) last = other;
  }
  nodes_[node].last_end = last;
  return node;
}

RangeIndex::Handle RangeIndex::insert_below(Handle top, Handle node) {
  if (top == kNone) return node;
  const bool is_left = is_before(node, top);
  Handle& link = is_left ? nodes_[top].left : nodes_[top].right;
  const Handle child = link = insert_below(link, node);
  if (nodes_[child].priority <= nodes_[top].priority) return update(top);
  link = std::exchange(is_left ? nodes_[child].right : nodes_[child].left, top);
  update(top);
  return update(child);
}

RangeIndex::Handle RangeIndex::erase_below(Handle top, Handle node) {
  if (top == node) return merge(nodes_[top].left, nodes_[top].right);
  Handle& link = is_before(node, top) ? nodes_[top].left : nodes_[top].right;
  link = erase_below(link, node);
  return update(top);
}

RangeIndex::Handle RangeIndex::merge(Handle left, Handle right) {
  if (left == kNone || right == kNone) return left == kNone ? right : left;
  if (nodes_[left].priority > nodes_[right].priority) {
    nodes_[left].right = merge(nodes_[left].right, right);
    return update(left);
  }
  nodes_[right].left = merge(left, nodes_[right].left);
  return update(right);
}

void RangeIndex::find_below(Handle top, std::string_view first, std::string_view last,
                            std::vector<Handle>& found) const {
  while (top != kNone && nodes_[nodes_[top].last_end].range.ends_after(first)) {
    const Node& node = nodes_[top];
    if (node.range.from > last) {
      top = node.left;
      continue;
    }
    find_below(node.left, first, last, found);
    if (node.range.ends_after(first)) found.push_back(top);
    top = node.right;
  }
}

}  // namespace paxledger::kv
