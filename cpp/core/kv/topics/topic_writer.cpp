#include "core/kv/topics/topic_writer.hpp"

#include <algorithm>
#include <map>

#include "core/kv/transactions/evaluation.hpp"

namespace paxledger::kv {

TopicWriter::TopicWriter(WriteTransaction& writes, std::string_view name)
    : writes_(writes), keys_(name) {}

std::optional<Refusal> TopicWriter::check(std::size_t leases) const {
  const ReadWork& work = writes_.block_work();
  if (work.keys > kBlockWorkMax.keys || work.bytes > kBlockWorkMax.bytes)
    return Refusal{Reason::block_read_too_much};
  return writes_.check_new_leases(leases);
}

bool TopicWriter::has_valid_retention() {
  if (!retention_) retention_ = Retention::of(writes_.tree(), keys_);
  return retention_->ok();
}

Retention TopicWriter::retention() {
  return has_valid_retention() ? **retention_ : Retention();
}

std::uint64_t TopicWriter::due_in(std::uint64_t delay_ms) {
  if (!clock_) clock_ = TopicClock::of(writes_.tree(), keys_, writes_.now());
  return clock_->now + delay_ms * 1000;
}

void TopicWriter::put_for(std::string_view key, std::string_view value, std::uint64_t ttl_ms) {
  const LeaseId lease = ttl_ms == 0 ? kNoLease : writes_.next_leases(1);
  writes_.put(key, value, lease);
  if (ttl_ms != 0) writes_.grant(lease, ttl_ms, true);
}

void TopicWriter::add_message(Revision number, std::string_view value) {
  put_for(with_number(message_prefix_, number), value, retention().keep_for_ms);
  if (!first_added_) first_added_ = number;
}

Revision TopicWriter::first_message() const {
  return NumberedWalk(writes_.tree(), message_prefix_).number;
}

void TopicWriter::dead_letter(const GroupKeys& group, Revision message, std::uint64_t attempts,
                              std::string_view error) {
  if (!writes_.find(with_number(message_prefix_, message))) return;
  // A retention by count or age deletes only the messages, so remove their `dead/N` here.
  const std::string prefix = group.dead_prefix();
  if (!std::exchange(has_dead_letters_, true))
    writes_.remove({prefix, with_number(prefix, first_message())});
  writes_.put(with_number(prefix, message), attempts_value(attempts, error));
}

// --- retention ----------------------------------------------------------------------------------

// Returns the groups that must acknowledge a message, or none if acknowledgements delete nothing.
const std::vector<GroupPlace>& TopicWriter::acking_groups() {
  if (groups_) return *groups_;
  const std::size_t wanted = writes_.find(keys_.until_acked_key()) ? kAckingGroupsMax + 1 : 0;
  groups_ = groups_of(writes_.tree(), keys_, wanted);
  writes_.block_work().keys += groups_->size();
  if (groups_->size() > kAckingGroupsMax) groups_->clear();
  std::erase_if(*groups_, [](const GroupPlace& group) { return !group.cursor; });
  return *groups_;
}

void TopicWriter::drop(Revision message) {
  if (writes_.remove({with_number(message_prefix_, message)}) > 0) dropped_.push_back(message);
}

void TopicWriter::drop_if_acknowledged(Revision message) {
  const auto has = [&](const std::string& prefix) {
    ++writes_.block_work().keys;
    return writes_.find(with_number(prefix, message)).has_value();
  };
  const auto needs_it = [&](const GroupPlace& group) {
    return *group.cursor < message || has(group.keys.open_prefix()) ||
           has(group.keys.delayed_prefix()) || has(group.keys.dead_prefix());
  };
  if (acking_groups().empty() || std::ranges::any_of(acking_groups(), needs_it)) return;
  const std::string key = with_number(message_prefix_, message);
  // A message that this command has written stays, because no key may change twice.
  if (std::max(message, writes_.find(key).value_or(Entry()).revision) > writes_.began_at()) return;
  if (writes_.remove({key}) > 0) dropped_.push_back(message);
}

bool TopicWriter::trim_to_count(bool exactly) {
  const std::uint64_t keep = retention().keep;
  if (keep == 0) return false;
  const std::string& prefix = message_prefix_;
  const auto excess_from = [&](std::uint64_t number) {
    return std::max(count_numbered(writes_.tree(), prefix, Revision(number)), keep) - keep;
  };
  const std::uint64_t slack = exactly ? 0 : keep / 16;
  const std::uint64_t excess = excess_from(1);
  if (excess <= slack) return false;
  // Bisect for the first message that stays. The messages of this command all stay.
  std::uint64_t high = writes_.began_at().next().value();
  NumberedWalk oldest(writes_.tree(), prefix);
  for (std::uint64_t passed = 0; oldest && passed < std::min(excess, kMessagesAtOnceMax); ++passed)
    oldest.advance();
  std::uint64_t low = std::min(oldest.number.value(), high);
  for (std::uint64_t middle = low; low < high; middle = low + (high - low) / 2) {
    if (excess_from(middle) > 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  const auto removed = writes_.remove({prefix + "0", with_number(prefix, Revision(low))});
  return excess > slack + removed;
}

std::optional<Revision> TopicWriter::sweep() {
  if (!sweeps_from_ || acking_groups().empty()) return std::nullopt;
  const Revision end = *std::ranges::min_element(acking_groups(), {}, &GroupPlace::cursor)->cursor;
  std::vector<Revision> messages;
  NumberedWalk next(writes_.tree(), message_prefix_, *sweeps_from_);
  for (; next && next.number <= end && messages.size() * groups_->size() < 4 * kMessagesAtOnceMax;
       next.advance()) {
    messages.push_back(next.number);
  }
  for (const Revision message : messages) drop_if_acknowledged(message);
  return next && next.number <= end ? std::optional(next.number) : std::nullopt;
}

void follow_acknowledgements(WriteTransaction& writes) {
  std::map<std::string_view, std::vector<Revision>> acknowledged;
  for (const Change& change : writes.changes()) {
    if (change.after.get() != nullptr || change.is_of_range()) continue;
    const std::string_view key = change.before->entry().key;
    if (!group_of(key).empty() && key.starts_with(GroupKeys::of(key).open_prefix()))
      acknowledged[topic_of(key)].push_back(number_in(key));
  }
  writes.begin_computed();
  const std::uint64_t work_end = writes.block_work().keys + kBlockWorkMax.keys / 2;
  for (const auto& [name, messages] : acknowledged) {
    TopicWriter topic(writes, name);
    for (const Revision message : messages) {
      if (writes.block_work().keys < work_end) topic.drop_if_acknowledged(message);
    }
    topic.drop_time_marks();
  }
}

// --- time ---------------------------------------------------------------------------------------

void TopicWriter::mark_time(Revision message) {
  constexpr std::uint64_t kMarkEveryMs = 1000;
  const std::uint64_t now_ms = writes_.timestamp().microseconds() / 1000;
  const auto last = time_mark_of(writes_.tree(), keys_, message);
  if (last && now_ms - decimal_in(last->value) < kMarkEveryMs) return;
  writes_.put(time_key(keys_, message), std::to_string(now_ms));
  drop_mark_if_unused(Revision(message.value() - 1));
  if (const auto oldest = time_mark_of(writes_.tree(), keys_, first_message()))
    writes_.remove({std::string(oldest->key) + '\0', KeyRange::of_prefix(keys_.time_prefix()).to});
}

// The newest mark stays for the next message.
Revision TopicWriter::drop_mark_if_unused(Revision message) {
  const auto mark = time_mark_of(writes_.tree(), keys_, message);
  if (!mark) return {};
  const Revision first(~number_in(mark->key).value());
  const NumberedWalk kept(writes_.tree(), message_prefix_, first);
  const auto used = time_mark_of(writes_.tree(), keys_, kept ? kept.number : Revision(UINT64_MAX));
  if (used != mark && mark->revision <= writes_.began_at())
    writes_.remove({std::string(mark->key)});
  return first;
}

void TopicWriter::drop_time_marks() {
  std::ranges::sort(dropped_, std::greater());
  Revision covered(UINT64_MAX);
  for (const Revision message : std::exchange(dropped_, {})) {
    if (message < covered) covered = drop_mark_if_unused(message);
  }
}

void TopicWriter::set_timer(bool is_due) {
  const std::uint64_t now = due_in(0);
  const auto first = writes_.find(keys_.sweep_key()) ? now : first_due(writes_.tree(), keys_);
  if (!first) {
    writes_.remove({keys_.timer_key()});
    return;
  }
  const std::uint64_t ttl_ms = std::clamp((std::max(*first, now) - now + 999) / 1000,
                                          kLeaseMillisecondsMin, kLeaseMillisecondsMax);
  // A timer that stays due makes the leader propose the next TendTopic at once.
  const bool stays =
      is_due ? *first <= now && writes_.has_changes() : clock_->alarm <= due_in(ttl_ms);
  if (!clock_->alarm || !stays) put_for(keys_.timer_key(), std::to_string(due_in(ttl_ms)), ttl_ms);
}

void TopicWriter::finish(bool is_timer_due) {
  const bool has_excess = (first_added_ || sweeps_from_) && trim_to_count(sweeps_from_.has_value());
  if (first_added_) mark_time(*first_added_);
  auto rest = sweep();
  drop_time_marks();
  if (!rest && has_excess && (sweeps_from_ || !writes_.find(keys_.sweep_key())))
    rest = first_added_;
  if (rest) writes_.put(keys_.sweep_key(), std::to_string(rest->value()));
  if (!rest && sweeps_from_) writes_.remove({keys_.sweep_key()});
  if (rest || clock_) set_timer(is_timer_due);
}

}  // namespace paxledger::kv
