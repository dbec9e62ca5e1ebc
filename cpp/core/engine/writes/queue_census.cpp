#include "core/engine/writes/queue_census.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::engine {
namespace {

// Returns the memory of a key such as `TOPIC#topic/group/GROUP#delayed/N`, with a short value.
std::uint64_t bytes_of_group_key(std::string_view topic, std::string_view group) {
  constexpr std::uint64_t kOtherBytes = 64;
  return kv::Tree::memory_of({topic, group}) + kOtherBytes;
}

QueueLoad load_of_topic(const kv::TopicStatus& topic) {
  // The topic's first group must be able to join, however full the cluster is by then.
  if (topic.groups.empty())
    return {.reserve = (topic.messages + topic.delayed) * bytes_of_failure(topic.name, {})};
  QueueLoad load;
  for (const kv::GroupStatus& group : topic.groups) {
    const std::uint64_t failure = bytes_of_failure(topic.name, group.name);
    // A held message has two keys, and one of them is in the index of leases too.
    load += {.reserve = (topic.delayed + group.backlog + group.open()) * failure,
             .held = group.held * 3 * bytes_of_group_key(topic.name, group.name),
             .failed = (group.delayed + group.dead) * failure};
  }
  return load;
}

}  // namespace

std::uint64_t bytes_of_failure(std::string_view topic, std::string_view group) {
  // A retry has two keys. A dead letter has one, with its error.
  const std::uint64_t key = bytes_of_group_key(topic, group);
  return key + std::max<std::uint64_t>(key, kv::kLabelBytesMax);
}

void QueueCensus::advance(const kv::StateMachine& store, Slot applied) {
  if (!store.may_have_topics() && admitted_.empty() && load_.reserve == 0) return;
  if (next_page_.empty()) {
    if (began_at_ == applied) return;
    began_at_ = applied;
  }
  forget_groups();
  kv::TopicPage page = store.topics({.from = next_page_});
  for (const kv::TopicStatus& topic : page.topics) counting_ += load_of_topic(topic);
  next_page_ = std::move(page.next);
  if (!next_page_.empty()) return;
  counted_ = std::exchange(counting_, {});
  admitted_.erase(admitted_.begin(), admitted_.upper_bound(began_at_));
  add_up();
}

void QueueCensus::admit(Slot slot, const QueueLoad& added) {
  admitted_[slot] += added;
  load_ += added;
}

void QueueCensus::forget_from(Slot slot) {
  const auto first = admitted_.lower_bound(slot);
  if (first == admitted_.end()) return;
  admitted_.erase(first, admitted_.end());
  add_up();
}

void QueueCensus::add_up() {
  load_ = counted_;
  for (const auto& [slot, added] : admitted_) load_ += added;
}

std::uint64_t QueueCensus::reserve_per_message(const kv::Tree& tree, std::string_view topic) {
  constexpr std::size_t kGroupsMax = 1000;  // The next count finds further ones.
  constexpr std::size_t kCachedMax = 4096;
  if (const auto known = per_message_.find(topic); known != per_message_.end())
    return known->second;
  std::uint64_t bytes = 0;
  for (const kv::GroupPlace& group : kv::groups_of(tree, kv::TopicKeys(topic), kGroupsMax)) {
    if (group.cursor) bytes += bytes_of_failure(topic, kv::group_of(group.keys.prefix));
  }
  if (bytes == 0) bytes = bytes_of_failure(topic, {});
  if (per_message_.size() == kCachedMax) forget_groups();
  per_message_.emplace(topic, bytes);
  return bytes;
}

void QueueCensus::hash_into(StateHasher& hasher) const {
  const auto& [counted, admitted, sum, began_at, next_page, counting, per_message] = *this;
  hasher.add(began_at, std::string_view(next_page), admitted.size(), per_message.size());
  for (const QueueLoad& each : {counted, counting})
    hasher.add(each.reserve, each.held, each.failed);
  for (const auto& [slot, each] : admitted) hasher.add(slot, each.reserve, each.held);
  for (const auto& [topic, bytes] : per_message) hasher.add(std::string_view(topic), bytes);
}

}  // namespace paxledger::engine
