#include "core/kv/topics/run_writer.hpp"

#include <algorithm>
#include <bit>

#include "core/kv/runs/published.hpp"
#include "core/kv/topics/finished.hpp"
#include "core/kv/topics/large_messages.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"

namespace paxledger::kv {
namespace {

std::uint64_t count_of(const std::vector<Run>& runs) {
  std::uint64_t count = 0;
  for (const Run& run : runs) count += run.count;
  return count;
}

std::uint64_t stored_size(std::string_view value) {
  std::string length;
  append_varint(length, value.size());
  return length.size() + value.size();
}

}  // namespace

// --- adding -------------------------------------------------------------------------------------

Run RunWriter::run_here(Revision first, std::uint32_t index) const {
  return {.first = first,
          .at = writes_.location(index),
          .time_ms = writes_.timestamp().microseconds() / 1000};
}

Revision RunWriter::publish_section(const Section& section, Revision first, std::uint32_t index) {
  if (section.delay_ms != 0) {
    Publication message{section.list, {}, section.delay_ms, section.id, section.id_ms};
    ByteReader values(section.values);
    for (std::uint32_t i = 0; i < section.count; ++i) {
      message.value = values.varint_sized();
      const Revision number = publish(message, first.plus(i), index + i);
      if (number != first.plus(i)) return number;
    }
    return first;
  }
  const Revision original = claim_id(section.id, section.id_ms, first);
  if (original != first) return original;
  Run run = run_here(first, index);
  run.count = section.count;
  run.bytes = section.values.size();
  run.is_large = section.is_large;
  if (section.list != keys_.prefix) {
    for (std::uint32_t i = 0; i < run.count; ++i)
      put_for(with_number(keys_.upload_prefix(), first.plus(i)), "true", kUploadMs);
    added_parts_.push_back(run);
    return first;
  }
  if (run.is_large) adopt_parts(writes_, keys_, first, ByteReader(section.values).varint_sized());
  added_.push_back(run);
  return first;
}

void RunWriter::add_message(Revision number, std::string_view value, std::uint32_t index) {
  const bool follows = !added_.empty() && !added_.back().is_large &&
                       added_.back().last().next() == number &&
                       added_.back().at.index + added_.back().count == index;
  if (!follows) added_.push_back(run_here(number, index));
  ++added_.back().count;
  added_.back().bytes += stored_size(value);
}

void RunWriter::adopt_run(const Run& run, std::uint64_t ttl_ms) {
  if (run.count == 0) return;
  if (ttl_ms != 0) expire_after(run.numbers(), ttl_ms);
  if (ttl_ms == 0) newest_before_ = kNumberMax;  // so that no expiry grows over these messages
  if (ttl_ms == 0 && !expiries_.empty()) expiries_.emplace_back();
  messages_.put(run);
  needs_key_ = true;
}

void RunWriter::set_history(const RunSummary& summary) {
  messages_.set_history(summary);
  needs_key_ = true;
}

// Call it before the messages are in the list.
void RunWriter::expire_after(NumberRange range, std::uint64_t ttl_ms) {
  constexpr std::uint64_t kStepsPerAge = 1024;
  if (!newest_before_) newest_before_ = messages_.list().summary().newest;
  const std::uint64_t step =
      1000 * std::max(kLeaseMillisecondsMin, std::bit_floor(ttl_ms / kStepsPerAge));
  const std::uint64_t due = (due_in(ttl_ms) + step - 1) / step * step;
  if (!expiries_.empty() && expiries_.back().due == due) {
    expiries_.back().numbers.last = range.last;
  } else {
    expiries_.push_back({due, range});
  }
}

void RunWriter::store_added() {
  if (!added_parts_.empty()) {
    RunListWriter parts(writes_, keys_.parts_prefix());
    for (const Run& run : added_parts_) parts.put(run);
    writes_.put(published_key_of(parts.name()), encode_published(added_parts_));
  }
  if (!added_.empty()) {
    if (const std::uint64_t age_ms = retention().keep_for_ms; age_ms != 0)
      expire_after({added_.front().first, added_.back().last()}, age_ms);
    for (const Run& run : added_) messages_.put(run);
    writes_.put(published_key_of(keys_.prefix), encode_published(added_));
  } else if (needs_key_ && !writes_.find(published_key_of(keys_.prefix))) {
    writes_.put(published_key_of(keys_.prefix), kNothingPublished);
  }
  for (const Expiry& expiry : expiries_) {
    if (expiry.due == 0) continue;
    const std::string start = with_number(keys_.expiry_prefix(), Revision(expiry.due)) + "/";
    std::string key = with_number(start, expiry.numbers.first);
    // Extend the key of the messages just before these, if they are due at the same time.
    const auto last = writes_.tree().walk(KeyRange::of_prefix(start), true).next();
    if (&expiry == expiries_.data() && last &&
        Revision(decimal_in(last->value)) == newest_before_ &&
        *newest_before_ < expiry.numbers.first) {
      key = last->key;
    }
    writes_.put(key, std::to_string(expiry.numbers.last.value()));
  }
}

// --- dropping -----------------------------------------------------------------------------------

bool RunWriter::keeps(Revision message) const {
  return messages_.list().keeps(message) ||
         first_unconverted(writes_.tree(), keys_, message) == message;
}

Revision RunWriter::first_message() const {
  const auto run = messages_.list().first_in(kAllNumbers);
  const auto key = first_unconverted(writes_.tree(), keys_, Revision(1));
  if (!run) return key.value_or(Revision(0));
  return std::min(run->first, key.value_or(run->first));
}

std::uint64_t RunWriter::drop(NumberRange range) {
  const std::vector<Run> dropped = messages_.drop(range);
  writes_.block_work().keys += 1 + dropped.size() / kPageRunsMax;
  for (const Run& run : dropped) {
    if (run.is_large) drop_parts(writes_, keys_, run.first);
  }
  return count_of(dropped);
}

std::optional<Revision> RunWriter::drop_acknowledged(NumberRange range) {
  if (acking_groups().empty()) return std::nullopt;
  range.last = std::min(range.last, lowest_cursor(acking_groups()));
  const GivenMessages given = GivenMessages::in(writes_.tree(), keys_, acking_groups(), range);
  writes_.block_work().keys += given.work;
  for (const NumberRange done : given.gaps()) drop(done);
  return given.next;
}

void RunWriter::drop_if_acknowledged(NumberRange range) {
  // Each range takes four searches in each group, and a command may have thousands of ranges. So a
  // block does only this much at once, and leaves the others to the sweep.
  constexpr std::uint64_t kWorkMax = 50'000;
  const bool must_wait = writes_.block_work().keys > kWorkMax && !acking_groups().empty();
  const std::optional<Revision> rest = must_wait ? range.first : drop_acknowledged(range);
  if (!rest) return;
  const auto pending = writes_.find(keys_.sweep_key());
  const Revision from = pending ? Revision(decimal_in(pending->value)) : *rest;
  sweep_from(std::min({*rest, from, sweeps_from_.value_or(*rest)}));
}

bool RunWriter::discard(NumberRange range) {
  // The key `large/N` of a message that this command has added must not change again.
  const auto large = std::ranges::find(added_, true, &Run::is_large);
  NumberRange now = range;
  if (large != added_.end()) now.last = std::min(now.last, number_before(large->first));

  std::vector<GroupPlace> groups = groups_of(writes_.tree(), keys_, kAckingGroupsMax);
  std::erase_if(groups, [](const GroupPlace& group) { return !group.cursor; });
  GivenMessages given = GivenMessages::in(writes_.tree(), keys_, groups, now);
  writes_.block_work().keys += given.work;
  // A range without a key is in a queue (queues.hpp). Its messages were delivered, so none is lost.
  std::erase_if(given.marks, [&](const GivenMessages::Mark& mark) {
    return mark.is_range &&
           !writes_.find(with_number(groups[mark.group].keys.range_prefix(), mark.numbers.last));
  });
  const NumberRange handed_out{Revision(1), lowest_cursor(groups)};
  std::uint64_t finished = 0;
  for (const NumberRange done : given.gaps())
    finished += messages_.list().count_in(done.intersection(handed_out));
  if (const std::uint64_t count = drop(given.covered); count > finished) {
    RunSummary summary = messages_.list().summary();
    summary.lost += count - finished;
    messages_.set_history(summary);
  }
  return !messages_.list().first_in(range);
}

void RunWriter::drop_expired() {
  constexpr std::size_t kKeysMax = 16;
  for (std::size_t count = 0; count < kKeysMax; ++count) {
    const std::string prefix = keys_.expiry_prefix();
    const auto first = writes_.tree().seek(prefix).next();
    if (!first || !first->key.starts_with(prefix) || first->revision > writes_.began_at()) return;
    if (decimal_in(first->key.substr(prefix.size())) > due_in(0)) return;
    const std::string key(first->key);
    if (!discard({number_in(key), Revision(decimal_in(first->value))})) return;
    writes_.remove({key});
  }
}

bool RunWriter::trim_to_count(bool exactly) {
  const std::uint64_t keep = retention().keep;
  if (keep == 0) return false;
  const RunList& list = messages_.list();
  const std::uint64_t excess = std::max(list.summary().count, keep) - keep;
  if (excess <= (exactly ? 0 : keep / 16)) return false;
  const std::vector<Run> oldest = list.runs_in(list.first_step_of(kAllNumbers), excess);
  std::ignore = discard({oldest.front().first, oldest.back().last()});
  return list.summary().count > keep;
}

TopicWriter::Purged RunWriter::purge(NumberRange range) {
  // The client asks again, and nodes let that request wait for the conversion.
  if (is_converting(writes_.tree(), keys_.prefix))
    return {.next = std::max(range.first, Revision(1))};
  const std::vector<GroupPlace> groups = groups_of(writes_.tree(), keys_, kPurgedGroupsMax);
  GivenMessages given = GivenMessages::in(writes_.tree(), keys_, groups, range);
  writes_.block_work().keys += given.work;
  const auto spares = [&](const GivenMessages::Mark& mark) {
    return mark.is_dead || mark.is_held(writes_.tree(), groups[mark.group].keys);
  };
  const auto others = std::ranges::stable_partition(given.marks, spares);
  const std::vector<GivenMessages::Mark> forgotten(others.begin(), others.end());
  given.marks.erase(others.begin(), others.end());

  Purged purged{.next = given.next.value_or(Revision(0))};
  for (const NumberRange unheld : given.gaps()) purged.count += drop(unheld);
  for (const GivenMessages::Mark& mark : forgotten) {
    const Revision number = mark.numbers.first;
    if (!mark.is_range && given.covered.contains(number) && !keeps(number))
      forget_in_group(groups[mark.group].keys, number);
  }
  return purged;
}

void RunWriter::finish(bool is_timer_due) {
  store_added();
  if (is_timer_due) drop_expired();
  const bool has_excess =
      (!added_.empty() || sweeps_from_) && trim_to_count(sweeps_from_.has_value());
  std::optional<Revision> rest;
  if (sweeps_from_) rest = drop_acknowledged({*sweeps_from_, writes_.began_at()});
  if (!rest && has_excess && (sweeps_from_ || !writes_.find(keys_.sweep_key())))
    rest = writes_.began_at().next();
  finish_sweep(rest, is_timer_due);
}

}  // namespace paxledger::kv
