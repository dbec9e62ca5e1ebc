// kv::Settle: a member reports what became of the messages that it held.
#include <algorithm>
#include <array>

#include "core/kv/topics/commands.hpp"
#include "core/kv/topics/settler.hpp"

namespace paxledger::kv {
namespace {

constexpr unsigned kHasFurther = 128;  // added to the verdict

std::string verdict_name(Settlement::Verdict verdict) {
  constexpr std::array kNames = {"done", "failed", "dead", "unseen", "dropped"};
  return kNames.at(static_cast<std::size_t>(verdict) - 1);
}

std::vector<Settlement> settlements_in(std::string_view list) {
  std::vector<Settlement> all;
  for (ByteReader in(list); !in.empty();) all.push_back(Settlement::read(in));
  return all;
}

}  // namespace

void Settlement::append_to(std::string& list) const {
  list += static_cast<char>(static_cast<unsigned>(verdict) | (further > 0 ? kHasFurther : 0));
  for (const std::uint64_t number : {message.value(), token.value(), lease.value()})
    append_le(list, number);
  if (verdict == Verdict::failed) append_le(list, delay_ms);
  if (verdict == Verdict::dead) append_sized(list, error);
  if (further > 0) append_le(list, further);
}

Settlement Settlement::read(ByteReader& in) {
  const unsigned head = in.number<std::uint8_t>();
  Settlement read{static_cast<Verdict>(head & ~kHasFurther), in.id<Revision>(), in.id<Revision>(),
                  in.id<LeaseId>()};
  if (read.verdict == Verdict::failed) read.delay_ms = in.number<std::uint64_t>();
  if (read.verdict == Verdict::dead) read.error = in.sized();
  if ((head & kHasFurther) != 0) {
    read.further = in.number<std::uint32_t>();
    if (read.further == 0 || read.further >= kBatchMessagesMax ||
        !kAllNumbers.contains(read.message))
      in.fail();
  }
  if (read.verdict < Verdict::done || read.verdict > Verdict::dropped ||
      read.delay_ms > kLeaseMillisecondsMax || read.error.size() > kLabelBytesMax) {
    in.fail();
  }
  return read;
}

Need Settle::need() const {
  std::size_t count = 0;
  for (ByteReader in(body); !in.empty();) {
    if (Settlement::read(in).further > 0 || ++count > kMessagesAtOnceMax) return need_of_runs();
  }
  return TopicOperation::need();
}

std::string_view Settle::validate() const {
  ByteReader in(body);
  std::uint64_t count = 0;
  while (!in.empty() && count < kBatchMessagesMax) count += 1 + Settlement::read(in).further;
  const bool is_valid = is_of_group() && in.empty() && !in.failed() && count <= kBatchMessagesMax;
  return is_valid ? "" : "expected a group, and up to 4000 messages";
}

std::string Settle::text(const TextContext& context) const {
  std::string text = "settle " + subject(context);
  const std::vector<Settlement> all = settlements_in(body);
  for (std::size_t i = 0; i < std::min(all.size(), context.items_max); ++i) {
    text += (i == 0 ? ": " : ", ") + std::to_string(all[i].message.value());
    if (all[i].further > 0) text += " to " + std::to_string(all[i].numbers().last.value());
    text += " " + verdict_name(all[i].verdict);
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
    if (each.further > 0) message.emplace_back("last", each.numbers().last.value());
    if (each.delay_ms != 0) message.emplace_back("delay_ms", each.delay_ms);
    if (!each.error.empty()) message.emplace_back("error", each.error);
  }
  return with_subject({{"messages", std::move(messages)}, {"lease", ended.value()}});
}

// Settling must work at the data limit. The keys of failures have a bound of their own
// (failure_limit.hpp).
Cost Settle::cost(const Leases* leases) const {
  constexpr std::size_t kStepsEach = 6;
  std::uint64_t count = leases == nullptr ? 0 : leases->key_bound(ended);
  for (ByteReader in(body); !in.empty();) {
    const Settlement each = Settlement::read(in);
    count += 1 + (each.verdict == Settlement::Verdict::done ? 0 : each.further);
  }
  return {0, kStepsEach * count};
}

CommandResult Settle::run(WriteTransaction& writes) const {
  const auto topic = TopicWriter::of(writes, topic_of(prefix));
  Settler settler(writes, *topic, GroupKeys::of(prefix));
  const std::vector<Settlement> all = settlements_in(body);
  const auto lease = ended == kNoLease ? std::nullopt : Leases::find(writes.tree(), ended);
  const bool needs_timer = std::ranges::any_of(all, [](auto& each) { return each.delay_ms != 0; });
  auto refusal = topic->check(needs_timer ? 1 : 0);
  if (!refusal && lease) refusal = writes.check_attach(ended, 0);
  std::vector<std::string> rest;
  for (const std::string_view key : writes.keys_of(ended)) {
    rest.emplace_back(key);
    if (!refusal && !settler.is_own_key(key)) refusal = {Reason::lease_has_other_keys, ended};
  }
  if (refusal) return CommandResult::of(*refusal);

  writes.begin_computed();
  for (const Settlement& each : all) settler.settle(each);
  const SharedBytes lost =
      settler.lost().empty() ? SharedBytes() : SharedBytes::copy_of(settler.lost());
  for (const std::string& key : rest) settler.give_back(key, ended);
  settler.store_ranges();
  if (lease) writes.end_lease(ended, *lease);
  settler.drop_acknowledged();
  topic->finish();
  return {ErrorCode::ok, writes.revision(), lost};
}

}  // namespace paxledger::kv
