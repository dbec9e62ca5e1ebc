#include "core/kv/topics/topic_writer.hpp"

#include <algorithm>
#include <map>

#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/run_writer.hpp"
#include "core/kv/topics_as_keys/writer.hpp"
#include "core/kv/transactions/evaluation.hpp"

namespace paxledger::kv {
namespace {

// Adds the ranges that a page of a queue no longer has as they were.
void add_unlisted(const Change& change, std::vector<NumberRange>& ranges) {
  std::vector<NumberRange> listed;
  if (change.after.get() != nullptr) listed = ranges_of_queue_page(change.after->entry());
  for (const NumberRange range : ranges_of_queue_page(change.before->entry())) {
    if (std::ranges::find(listed, range) == listed.end()) ranges.push_back(range);
  }
}

}  // namespace

std::unique_ptr<TopicWriter> TopicWriter::of(WriteTransaction& writes, std::string_view name) {
  if (writes.version() < kRunsVersion) return std::make_unique<as_keys::Writer>(writes, name);
  return std::make_unique<RunWriter>(writes, name);
}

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

Revision TopicWriter::claim_id(std::string_view id, std::uint64_t id_ms, Revision number) {
  if (id.empty()) return number;
  const std::string key = keys_.id_prefix().append(id);
  if (const auto first = writes_.find(key)) return Revision(decimal_in(first->value));
  put_for(key, std::to_string(number.value()), id_ms);
  return number;
}

Revision TopicWriter::publish(const Publication& message, Revision number, std::uint32_t index) {
  const bool is_known = !message.id.empty() && writes_.find(keys_.id_prefix().append(message.id));
  const Revision original = claim_id(message.id, message.id_ms, number);
  if (is_known) return original;
  if (message.delay_ms == 0) {
    add_message(number, message.value, index);
  } else {
    writes_.put(keys_.delayed_key(due_in(message.delay_ms), number), message.value);
  }
  return number;
}

void TopicWriter::dead_letter(const GroupKeys& group, Revision message, std::uint64_t attempts,
                              std::string_view error) {
  if (!keeps(message)) return;
  // A retention by count or age drops only the messages, so remove their `dead/N` here.
  const std::string prefix = group.dead_prefix();
  if (!std::exchange(has_dead_letters_, true))
    writes_.remove({prefix, with_number(prefix, first_message())});
  writes_.put(with_number(prefix, message), attempts_value(attempts, error));
}

const std::vector<GroupPlace>& TopicWriter::acking_groups() {
  if (groups_) return *groups_;
  const std::size_t wanted = writes_.find(keys_.until_acked_key()) ? kAckingGroupsMax + 1 : 0;
  groups_ = groups_of(writes_.tree(), keys_, wanted);
  writes_.block_work().keys += groups_->size();
  if (groups_->size() > kAckingGroupsMax) groups_->clear();
  std::erase_if(*groups_, [](const GroupPlace& group) { return !group.cursor; });
  return *groups_;
}

void TopicWriter::forget_in_group(const GroupKeys& group, Revision message) {
  writes_.remove({with_number(group.open_prefix(), message)});
  const std::string delayed_key = with_number(group.delayed_prefix(), message);
  const auto delayed = writes_.find(delayed_key);
  if (!delayed) return;
  writes_.remove({group.retry_key(decimal_in(detail_in(*delayed)), message)});
  writes_.remove({delayed_key});
}

void TopicWriter::finish_sweep(std::optional<Revision> rest, bool is_timer_due) {
  if (rest) writes_.put(keys_.sweep_key(), std::to_string(rest->value()));
  if (!rest && sweeps_from_) writes_.remove({keys_.sweep_key()});
  if (rest || clock_) set_timer(is_timer_due);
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

void follow_acknowledgements(WriteTransaction& writes) {
  std::map<std::string_view, std::vector<NumberRange>> acknowledged;
  for (const Change& change : writes.changes()) {
    if (change.before.get() == nullptr || change.is_of_range()) continue;
    const std::string_view key = change.before->entry().key;
    if (group_of(key).empty()) continue;
    if (writes.version() >= kRunsVersion && is_queue_page(key))
      add_unlisted(change, acknowledged[topic_of(key)]);
    if (change.after.get() == nullptr && key.starts_with(GroupKeys::of(key).open_prefix()))
      acknowledged[topic_of(key)].push_back({number_in(key), number_in(key)});
  }
  writes.begin_computed();
  const std::uint64_t work_end = writes.block_work().keys + kBlockWorkMax.keys / 2;
  for (const auto& [name, ranges] : acknowledged) {
    const auto topic = TopicWriter::of(writes, name);
    for (const NumberRange range : ranges) {
      if (writes.block_work().keys < work_end) topic->drop_if_acknowledged(range);
    }
    topic->finish_drops();
  }
}

}  // namespace paxledger::kv
