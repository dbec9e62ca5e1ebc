#include "core/kv/topics/settler.hpp"

#include <algorithm>

namespace paxledger::kv {

HeldRanges* Settler::ranges_of(const Settlement& settlement) {
  if (!has_ranges_) return nullptr;
  const auto holder = holder_of(writes_.tree(), group_, settlement.message);
  if (!holder || holder->created != settlement.token || holder->lease != settlement.lease)
    return nullptr;
  const auto [found, is_new] =
      ranges_.try_emplace(number_in(holder->key), writes_.tree(), group_, *holder);
  if (is_new) writes_.block_work().keys += found->second.left().size();
  return &found->second;
}

bool Settler::holds_single(const Settlement& settlement, Revision message) const {
  const auto held = writes_.find(with_number(held_, message));
  return held && held->created == settlement.token && held->lease == settlement.lease;
}

std::optional<Revision> Settler::first_lost(const Settlement& settlement) {
  const NumberRange numbers = settlement.numbers();
  if (const HeldRanges* const ranges = ranges_of(settlement)) {
    const auto found =
        std::ranges::lower_bound(ranges->left(), numbers.first, {}, &NumberRange::last);
    if (found == ranges->left().end() || found->first > numbers.first) return numbers.first;
    return found->last < numbers.last ? std::optional(found->last.next()) : std::nullopt;
  }
  for (std::uint32_t i = 0; i <= settlement.further; ++i) {
    if (!holds_single(settlement, numbers.first.plus(i))) return numbers.first.plus(i);
  }
  return std::nullopt;
}

void Settler::settle(const Settlement& settlement) {
  const NumberRange numbers = settlement.numbers();
  if (settlement.verdict == Settlement::Verdict::done) {
    const bool follows =
        has_ranges_ && !acknowledged_.empty() && acknowledged_.back().last.next() == numbers.first;
    if (follows) {
      acknowledged_.back().last = numbers.last;
    } else {
      acknowledged_.push_back(numbers);
    }
  }
  HeldRanges* const ranges = ranges_of(settlement);
  if (ranges == nullptr) {
    for (std::uint32_t i = 0; i <= settlement.further; ++i)
      settle_single(settlement, numbers.first.plus(i));
    return;
  }
  Revision next = numbers.first;
  const auto note_lost_below = [&](Revision end) {
    for (; next < end; next = next.next()) append_le(lost_, next.value());
  };
  for (const NumberRange held : ranges->cut(numbers)) {
    note_lost_below(held.first);
    settle_range(settlement, held);
    next = held.last.next();
  }
  note_lost_below(numbers.last.next());
}

void Settler::settle_single(const Settlement& settlement, Revision message) {
  using enum Settlement::Verdict;
  if (!holds_single(settlement, message)) return append_le(lost_, message.value());
  writes_.remove({with_number(held_, message)});
  const std::string open_key = with_number(open_, message);
  if (settlement.verdict == done) writes_.remove({open_key});
  if (settlement.verdict == done || settlement.verdict == dropped) return;
  const Entry open = writes_.find(open_key).value_or(Entry());
  record_failure(settlement, message, std::max<std::uint64_t>(attempts_in(open), 1));
}

void Settler::settle_range(const Settlement& settlement, NumberRange numbers) {
  using enum Settlement::Verdict;
  if (settlement.verdict == done) return;
  writes_.block_work().keys += numbers.size();
  for (Revision message = numbers.first; message <= numbers.last; message = message.next()) {
    if (settlement.verdict == dropped) {
      writes_.put(with_number(open_, message), attempts_value(1, kGivenWithOthers));
    } else {
      record_failure(settlement, message, 1);
    }
  }
}

void Settler::record_failure(const Settlement& settlement, Revision message,
                             std::uint64_t attempts) {
  using enum Settlement::Verdict;
  const std::string open_key = with_number(open_, message);
  if (settlement.verdict == unseen || (settlement.verdict == failed && settlement.delay_ms == 0)) {
    const std::uint64_t counted = attempts - (settlement.verdict == unseen ? 1 : 0);
    writes_.put(open_key, attempts_value(counted, kGivenBack));
    return;
  }
  writes_.remove({open_key});
  if (settlement.verdict == dead)
    return topic_.dead_letter(group_, message, attempts, settlement.error);
  // The message waits. `retry/` sorts the failed messages of all groups by time, for the timer.
  const std::uint64_t due = topic_.due_in(settlement.delay_ms);
  writes_.put(group_.retry_key(due, message), "true");
  writes_.put(with_number(group_.delayed_prefix(), message),
              attempts_value(attempts, std::to_string(due)));
}

bool Settler::is_own_key(std::string_view key) const {
  const Revision number = number_in(key);
  return key == with_number(held_, number) ||
         (has_ranges_ && key == with_number(group_.holder_prefix(), number));
}

void Settler::give_back(const std::string& key, LeaseId lease) {
  const auto entry = writes_.find(key);
  if (!entry) return;
  const Settlement unseen{Settlement::Verdict::unseen, number_in(key), entry->created, lease};
  if (key.starts_with(held_)) return settle_single(unseen, unseen.message);
  HeldRanges* const ranges = ranges_of(unseen);
  if (ranges == nullptr) return;
  for (const NumberRange held : ranges->cut(kAllNumbers)) settle_range(unseen, held);
}

void Settler::store_ranges() {
  for (const auto& [last, ranges] : ranges_) ranges.store(writes_, group_);
}

void Settler::drop_acknowledged() {
  for (const NumberRange range : acknowledged_) topic_.drop_if_acknowledged(range);
}

}  // namespace paxledger::kv
