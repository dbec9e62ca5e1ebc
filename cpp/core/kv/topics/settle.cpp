// kv::Settle: a member reports what became of the messages that it held.
//
// A verdict counts only while the member's own `held/N` exists. Otherwise the message may be with
// another member by now, so it is left alone, and the result lists it as lost.
#include <algorithm>
#include <array>

#include "core/kv/topics/commands.hpp"
#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {
namespace {

std::string verdict_name(Settlement::Verdict verdict) {
  constexpr std::array kNames = {"done", "failed", "dead", "unseen", "dropped"};
  return kNames.at(static_cast<std::size_t>(verdict) - 1);
}

std::vector<Settlement> settlements_in(std::string_view list) {
  std::vector<Settlement> all;
  for (ByteReader in(list); !in.empty();) all.push_back(Settlement::read(in));
  return all;
}

// The keys of a group, with the two prefixes that each message needs.
struct SettledGroup : GroupKeys {
  const std::string held = held_prefix();
  const std::string open = open_prefix();
};

// Returns whether the message was still held.
bool settle_one(WriteTransaction& writes, TopicWriter& topic, const SettledGroup& group,
                const Settlement& each) {
  using enum Settlement::Verdict;
  const std::string held_key = with_number(group.held, each.message);
  const std::string open_key = with_number(group.open, each.message);
  const auto held = writes.find(held_key);
  if (!held || held->created != each.token || held->lease != each.lease) return false;
  writes.remove({held_key});
  if (each.verdict == done) writes.remove({open_key});
  if (each.verdict == done || each.verdict == dropped) return true;

  const Entry open = writes.find(open_key).value_or(Entry());
  const std::uint64_t attempts = std::max<std::uint64_t>(attempts_in(open), 1);
  if (each.verdict == unseen || (each.verdict == failed && each.delay_ms == 0)) {
    writes.put(open_key, attempts_value(attempts - (each.verdict == unseen ? 1 : 0), kGivenBack));
    return true;
  }
  writes.remove({open_key});
  if (each.verdict == dead) {
    topic.dead_letter(group, each.message, attempts, each.error);
    return true;
  }
  // The message waits. `retry/` sorts the failed messages of all groups by time, for the timer.
  const std::uint64_t due = topic.due_in(each.delay_ms);
  writes.put(group.retry_key(due, each.message), "true");
  writes.put(with_number(group.delayed_prefix(), each.message),
             attempts_value(attempts, std::to_string(due)));
  return true;
}

}  // namespace

void Settlement::append_to(std::string& list) const {
  list += static_cast<char>(verdict);
  for (const std::uint64_t number : {message.value(), token.value(), lease.value()})
    append_le(list, number);
  if (verdict == Verdict::failed) append_le(list, delay_ms);
  if (verdict == Verdict::dead) append_sized(list, error);
}

Settlement Settlement::read(ByteReader& in) {
  Settlement read{static_cast<Verdict>(in.number<std::uint8_t>()), in.id<Revision>(),
                  in.id<Revision>(), in.id<LeaseId>()};
  if (read.verdict == Verdict::failed) read.delay_ms = in.number<std::uint64_t>();
  if (read.verdict == Verdict::dead) read.error = in.sized();
  if (read.verdict < Verdict::done || read.verdict > Verdict::dropped ||
      read.delay_ms > kLeaseMillisecondsMax || read.error.size() > kLabelBytesMax) {
    in.fail();
  }
  return read;
}

std::string_view Settle::validate() const {
  ByteReader in(body);
  for (std::size_t count = 0; !in.empty() && count < kMessagesAtOnceMax; ++count)
    Settlement::read(in);
  return is_of_group() && in.empty() && !in.failed() ? ""
                                                     : "expected a group, and up to 1000 messages";
}

std::string Settle::text(const TextContext& context) const {
  std::string text = "settle " + subject(context);
  const std::vector<Settlement> all = settlements_in(body);
  for (std::size_t i = 0; i < std::min(all.size(), context.items_max); ++i) {
    text += (i == 0 ? ": " : ", ") + std::to_string(all[i].message.value()) + " " +
            verdict_name(all[i].verdict);
  }
  if (all.size() > context.items_max)
    text += ", … " + std::to_string(all.size() - context.items_max) + " more";
  return ended == kNoLease ? text : text + "; end lease " + std::to_string(ended.value());
}

Fields Settle::fields() const {
  std::vector<Fields> messages;
  for (const Settlement& each : settlements_in(body)) {
    Fields& message = messages.emplace_back(
        Fields{{"message", each.message.value()}, {"verdict", verdict_name(each.verdict)}});
    if (each.delay_ms != 0) message.emplace_back("delay_ms", each.delay_ms);
    if (!each.error.empty()) message.emplace_back("error", each.error);
  }
  return with_subject({{"messages", std::move(messages)}, {"lease", ended.value()}});
}

// Settling must work at the data limit. The leader has reserved room for the keys of failures
// before (core/engine/writes/queue_room.hpp).
Cost Settle::cost(const Leases* leases) const {
  constexpr std::size_t kBytesPerStep = 4;
  return {0, body.size() / kBytesPerStep + (leases == nullptr ? 0 : 4 * leases->key_bound(ended))};
}

CommandResult Settle::run(WriteTransaction& writes) const {
  const SettledGroup group{GroupKeys::of(prefix)};
  TopicWriter topic(writes, topic_of(prefix));
  const std::vector<Settlement> all = settlements_in(body);
  const auto lease = ended == kNoLease ? std::nullopt : Leases::find(writes.tree(), ended);
  const bool needs_timer = std::ranges::any_of(all, [](auto& each) { return each.delay_ms != 0; });
  auto refusal = topic.check(needs_timer ? 1 : 0);
  if (!refusal && lease) refusal = writes.check_attach(ended, 0);
  std::vector<Revision> rest;
  for (const std::string_view key : writes.keys_of(ended)) {
    rest.push_back(number_in(key));
    if (!refusal && key != with_number(group.held, rest.back()))
      refusal = {Reason::lease_has_other_keys, ended};
  }
  if (refusal) return CommandResult::of(*refusal);

  writes.begin_computed();
  std::string lost;
  for (const Settlement& each : all) {
    if (!settle_one(writes, topic, group, each)) append_le(lost, each.message.value());
  }
  for (const Revision message : rest) {
    if (const auto held = writes.find(with_number(group.held, message)))
      settle_one(writes, topic, group,
                 {Settlement::Verdict::unseen, message, held->created, ended});
  }
  if (lease) writes.end_lease(ended, *lease);
  for (const Settlement& each : all) {
    if (each.verdict == Settlement::Verdict::done) topic.drop_if_acknowledged(each.message);
  }
  topic.finish();
  return {ErrorCode::ok, writes.revision(), lost.empty() ? SharedBytes() : SharedBytes(lost)};
}

}  // namespace paxledger::kv
