#include "sim/checks/group_model.hpp"

#include <algorithm>

namespace paxledger::sim {
namespace {

std::string message_name(std::uint64_t number) {
  return "message " + std::to_string(number);
}

// Returns the messages that a key of the group lists as unfinished.
std::vector<std::uint64_t> listed_by(const kv::GroupKeys& keys, const std::string& key,
                                     const Model::Item& item) {
  const std::uint64_t last = kv::number_in(key).value();
  if (key.starts_with(keys.open_prefix()) || key.starts_with(keys.delayed_prefix()) ||
      key.starts_with(keys.dead_prefix())) {
    return {last};
  }
  std::vector<std::uint64_t> numbers;
  if (!key.starts_with(keys.range_prefix())) return numbers;
  for (std::uint64_t number = kv::decimal_in(item.value); number <= last; ++number)
    numbers.push_back(number);
  return numbers;
}

}  // namespace

// --- commands -----------------------------------------------------------------------------------

std::string GroupModel::take(const kv::GroupKeys& keys, const kv::Take::Given& given, LeaseId lease,
                             Revision token, const Numbers& kept) {
  for (std::uint64_t number = given.numbers.first.value(); number <= given.numbers.last.value();
       ++number) {
    const std::string what = "hands out " + message_name(number);
    if (!kept.contains(number)) return what + ", which the topic does not keep";
    if (has_finished(number) || is_dead(number)) return what + " after its end";
    if (is_held(number)) return what + " to a second holder";
    if (number > cursor_.value_or(0)) {
      const std::uint64_t next = *kept.upper_bound(cursor_.value_or(0));
      if (next != number) return what + ", and skips " + message_name(next);
      cursor_ = number;
    }
    Unfinished& message = unfinished_[number];
    message = {message.attempts + 1, false, given.held_key(keys), token, lease};
    if (given.attempt != message.attempts)
      return what + " as attempt " + std::to_string(given.attempt);
  }
  return {};
}

std::string GroupModel::give_up(std::uint64_t number, std::uint64_t attempts_max) {
  const auto found = unfinished_.find(number);
  if (found == unfinished_.end() || is_held(number) || attempts_max == 0 ||
      found->second.attempts < attempts_max) {
    return "gives up " + message_name(number) + ", which has not used up its attempts";
  }
  found->second.is_dead = true;
  return {};
}

bool GroupModel::holds(const kv::Settlement& settlement, Revision number) const {
  if (!is_held(number.value())) return false;
  const Unfinished& message = unfinished_.at(number.value());
  return message.token == settlement.token && message.lease == settlement.lease;
}

std::vector<Revision> GroupModel::lost_of(const kv::Settlement& settlement) const {
  std::vector<Revision> lost;
  for (std::uint32_t i = 0; i <= settlement.further; ++i) {
    if (!holds(settlement, settlement.message.plus(i))) lost.push_back(settlement.message.plus(i));
  }
  return lost;
}

void GroupModel::settle(const kv::Settlement& settlement) {
  using Verdict = kv::Settlement::Verdict;
  for (std::uint32_t i = 0; i <= settlement.further; ++i) {
    const std::uint64_t number = settlement.message.value() + i;
    if (!holds(settlement, Revision(number))) continue;
    Unfinished& message = unfinished_.at(number);
    message.held_key.clear();
    message.is_dead = settlement.verdict == Verdict::dead;
    if (settlement.verdict == Verdict::unseen) --message.attempts;
    if (settlement.verdict != Verdict::done) continue;
    unfinished_.erase(number);
    acknowledged_.push_back(number);
  }
}

void GroupModel::give_back(LeaseId lease) {
  for (auto& [number, message] : unfinished_) {
    if (message.held_key.empty() || message.lease != lease) continue;
    message.held_key.clear();
    --message.attempts;
  }
}

void GroupModel::edit(const kv::EditTopic::Edit& edit, Revision revision) {
  using enum kv::EditTopic::Action;
  if ((edit.action == add_group && !exists()) || edit.action == rewind)
    cursor_ = std::min(std::max<std::uint64_t>(edit.first, 1) - 1, revision.value());
  if (edit.action == delete_group) {
    cursor_.reset();
    unfinished_.clear();
  }
  if (edit.action == rewind)
    unfinished_.erase(unfinished_.lower_bound(edit.first), unfinished_.end());

  for (auto each = unfinished_.begin(); each != unfinished_.end();) {
    auto& [number, message] = *each;
    // A rewind into a range ends its holder.
    if (edit.action == rewind && kv::number_in(message.held_key).value() >= edit.first)
      message.held_key.clear();
    const bool is_meant = message.is_dead && number >= edit.first && number <= edit.second;
    if (is_meant && edit.action == retry_dead) message = {};
    each = is_meant && edit.action == drop_dead ? unfinished_.erase(each) : std::next(each);
  }
}

void GroupModel::follow_key(const kv::GroupKeys& keys, const Model::Change& change) {
  if (change.key == keys.cursor_key()) {
    cursor_.reset();
    if (change.item) cursor_ = kv::GroupKeys::parse_cursor(change.item->value).value();
  } else if (change.item) {
    const bool is_range = change.key.starts_with(keys.range_prefix());
    const std::uint64_t attempts = is_range ? 1 : kv::attempts_in({change.key, change.item->value});
    for (const std::uint64_t number : listed_by(keys, change.key, *change.item))
      unfinished_[number] = {attempts, change.key.starts_with(keys.dead_prefix())};
  } else if (change.previous) {
    for (const std::uint64_t number : listed_by(keys, change.key, *change.previous)) {
      unfinished_.erase(number);
      acknowledged_.push_back(number);
    }
    for (auto& [number, message] : unfinished_) {
      if (message.held_key == change.key) message.held_key.clear();
    }
  }
}

// --- looking ------------------------------------------------------------------------------------

bool GroupModel::is_held(std::uint64_t number) const {
  const auto found = unfinished_.find(number);
  return found != unfinished_.end() && !found->second.held_key.empty();
}

bool GroupModel::is_dead(std::uint64_t number) const {
  const auto found = unfinished_.find(number);
  return found != unfinished_.end() && found->second.is_dead;
}

// The keys of a message that the topic has dropped may stay or go.
std::string GroupModel::compare(const kv::GroupKeys& keys, const Model::State& state,
                                const Numbers& kept) const {
  std::optional<std::uint64_t> cursor;
  Numbers listed;
  std::map<std::string, LeaseId> holders;
  for (auto each = state.lower_bound(keys.prefix);
       each != state.end() && each->first.starts_with(keys.prefix); ++each) {
    const auto& [key, item] = *each;
    if (key == keys.cursor_key()) cursor = kv::GroupKeys::parse_cursor(item.value).value();
    if (item.lease != 0) holders[key] = LeaseId(item.lease);
    for (const std::uint64_t number : listed_by(keys, key, item)) {
      if (!kept.contains(number)) continue;
      if (!listed.insert(number).second) return "lists " + message_name(number) + " twice";
      if (!unfinished_.contains(number)) return "lists " + message_name(number) + " after its end";
      if (is_dead(number) != key.starts_with(keys.dead_prefix())) return "has the wrong key " + key;
    }
  }
  if (cursor != cursor_) return "has another cursor than its takes and edits give";

  std::map<std::string, LeaseId> expected;
  for (const auto& [number, message] : unfinished_) {
    if (kept.contains(number) && !listed.contains(number))
      return "has forgotten " + message_name(number) + ", which no member has acknowledged";
    if (!message.held_key.empty()) expected[message.held_key] = message.lease;
  }
  return holders == expected ? "" : "has other holders than its takes and settlements give";
}

}  // namespace paxledger::sim
