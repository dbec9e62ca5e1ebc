#include "core/kv/topics_as_keys/writer.hpp"

#include <algorithm>

#include "core/kv/topics_as_keys/status.hpp"

namespace paxledger::kv::as_keys {

void Writer::add_message(Revision number, std::string_view value, std::uint32_t /*index*/) {
  put_for(with_number(message_prefix_, number), value, retention().keep_for_ms);
  if (!first_added_) first_added_ = number;
}

bool Writer::keeps(Revision message) const {
  return writes_.find(with_number(message_prefix_, message)).has_value();
}

Revision Writer::first_message() const {
  return NumberedWalk(writes_.tree(), message_prefix_).number;
}

// --- retention ----------------------------------------------------------------------------------

void Writer::drop(Revision message) {
  if (writes_.remove({with_number(message_prefix_, message)}) > 0) dropped_.push_back(message);
}

void Writer::drop_if_acknowledged(NumberRange one) {
  const Revision message = one.first;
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

bool Writer::trim_to_count(bool exactly) {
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

std::optional<Revision> Writer::sweep() {
  if (!sweeps_from_ || acking_groups().empty()) return std::nullopt;
  const Revision end = *std::ranges::min_element(acking_groups(), {}, &GroupPlace::cursor)->cursor;
  std::vector<Revision> messages;
  NumberedWalk next(writes_.tree(), message_prefix_, *sweeps_from_);
  for (; next && next.number <= end &&
         messages.size() * acking_groups().size() < 4 * kMessagesAtOnceMax;
       next.advance()) {
    messages.push_back(next.number);
  }
  for (const Revision message : messages) drop_if_acknowledged({message, message});
  return next && next.number <= end ? std::optional(next.number) : std::nullopt;
}

// --- time ---------------------------------------------------------------------------------------

void Writer::mark_time(Revision message) {
  constexpr std::uint64_t kMarkEveryMs = 1000;
  const std::uint64_t now_ms = writes_.timestamp().microseconds() / 1000;
  const auto last = time_mark_of(writes_.tree(), keys_, message);
  if (last && now_ms - decimal_in(last->value) < kMarkEveryMs) return;
  writes_.put(time_key(keys_, message), std::to_string(now_ms));
  drop_mark_if_unused(Revision(message.value() - 1));
  if (const auto oldest = time_mark_of(writes_.tree(), keys_, first_message()))
    writes_.remove({std::string(oldest->key) + '\0', KeyRange::of_prefix(time_prefix(keys_)).to});
}

// The newest mark stays for the next message.
Revision Writer::drop_mark_if_unused(Revision message) {
  const auto mark = time_mark_of(writes_.tree(), keys_, message);
  if (!mark) return {};
  const Revision first(~number_in(mark->key).value());
  const NumberedWalk kept(writes_.tree(), message_prefix_, first);
  const auto used = time_mark_of(writes_.tree(), keys_, kept ? kept.number : Revision(UINT64_MAX));
  if (used != mark && mark->revision <= writes_.began_at())
    writes_.remove({std::string(mark->key)});
  return first;
}

void Writer::finish_drops() {
  std::ranges::sort(dropped_, std::greater());
  Revision covered(UINT64_MAX);
  for (const Revision message : std::exchange(dropped_, {})) {
    if (message < covered) covered = drop_mark_if_unused(message);
  }
}

void Writer::finish(bool is_timer_due) {
  const bool has_excess = (first_added_ || sweeps_from_) && trim_to_count(sweeps_from_.has_value());
  if (first_added_) mark_time(*first_added_);
  auto rest = sweep();
  finish_drops();
  if (!rest && has_excess && (sweeps_from_ || !writes_.find(keys_.sweep_key())))
    rest = first_added_;
  finish_sweep(rest, is_timer_due);
}

}  // namespace paxledger::kv::as_keys
