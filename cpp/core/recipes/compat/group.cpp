#include "core/recipes/compat/group.hpp"

#include <algorithm>

namespace paxledger::recipes {
namespace {

using Target = kv::Condition::Target;
using Relation = kv::Condition::Relation;

constexpr std::uint32_t kOffersMax = 16;

kv::Step keys_in(const kv::KeyRange& range, std::uint32_t limit = kv::kNoLimit) {
  return {.keys = kv::Keys::of(range), .keys_only = true, .limit = limit};
}

kv::Condition count_is(std::string_view key, std::uint64_t count) {
  return {Target::count, Relation::equal, {key}, count};
}

std::vector<Revision> numbers_of(const kv::StepResult& scan) {
  std::vector<Revision> numbers;
  for (const kv::Entry& entry : scan.decode_entries()) numbers.push_back(number_in(entry.key));
  return numbers;
}

}  // namespace

// Looks at the group, and at the messages after the cursor that it expects.
std::string Consumer::first() {
  const Group& group = member_->group;
  is_looking_ = true;
  looked_after_ = member_->cursor;
  return kv::TransactionWriter()
      .then({.keys = {group.cursor_key()}})
      .then(keys_in(numbered_keys(group.open_prefix())))
      .then(keys_in(numbered_keys(group.held_prefix())))
      .then(keys_in(group.topic.messages_after(looked_after_), 4 * kOffersMax))
      .encode();
}

Result<Move> Consumer::next(const kv::StepResult& result, Revision revision) {
  if (!std::exchange(is_looking_, false)) return after_offer(result);
  const auto cursor = result.results.front().decode_entries();
  if (cursor.empty() ||
      Group::cursor_value(Group::parse_cursor(cursor.front().value)) == cursor.front().value) {
    return after_look(result, revision);
  }
  return Error{ErrorCode::bad_request, "invalid value of \"" + printable(cursor.front().key) +
                                           "\"; delete it to start the group again"};
}

Move Consumer::after_look(const kv::StepResult& look, Revision revision) {
  const Group& group = member_->group;
  const auto cursor = look.results[0].decode_entries();
  if (cursor.empty()) {
    const std::string key = group.cursor_key();
    const std::string start =
        Group::cursor_value(member_->skips_old && !member_->has_joined ? revision : Revision(0));
    return {.transaction = kv::TransactionWriter()
                               .when(count_is(key, 0))
                               .then({kv::Step::Kind::put, {key}, start})
                               .encode()};
  }
  const Revision last = member_->cursor = Group::parse_cursor(cursor.front().value);
  member_->has_joined = true;
  if (only_joins_) return {};

  // A member that restarts after a crash must not overtake the message that it held.
  if (!member_->has_probed && !is_probing_ && look.results[2].count > 0) {
    Move move{.transaction = first()};
    is_probing_ = true;
    for (const kv::Entry& held : look.results[2].decode_entries())
      move.probed.push_back(held.lease);
    return move;
  }
  member_->has_probed = true;

  const std::vector<Revision> held = numbers_of(look.results[2]);
  for (const Revision open : numbers_of(look.results[1])) {
    if (!std::ranges::binary_search(held, open)) return {.transaction = offer_again(open)};
  }
  std::vector<Revision> messages = numbers_of(look.results[3]);
  std::erase_if(messages, [last](Revision message) { return message <= last; });
  if (last < looked_after_ || (messages.empty() && look.results[3].more))
    return {.transaction = first()};
  if (messages.empty())
    return {.awaited = kv::KeyRange::of_prefix(group.topic.prefix), .transaction = first()};
  messages.resize(std::min<std::size_t>(messages.size(), member_->offers));
  return {.transaction = offer_new(last, messages)};
}

void Consumer::add_claim(kv::TransactionWriter& writer, Revision message) const {
  const Group& group = member_->group;
  const std::string open = kv::with_number(group.open_prefix(), message);
  const std::string held = kv::with_number(group.held_prefix(), message);
  const std::string value = kv::with_number(group.topic.message_prefix(), message);
  writer.when(count_is(value, 1))
      .then({kv::Step::Kind::put, {open}, "true"})
      .then(
          {.kind = kv::Step::Kind::put, .keys = {held}, .value = member_->name, .ttl_ms = ttl_ms()})
      .then({.keys = {open}})
      .then({.keys = {held}})
      .then({.keys = {value}});
}

std::string Consumer::offer_again(Revision message) const {
  const Group& group = member_->group;
  const std::string open = kv::with_number(group.open_prefix(), message);
  const std::string held = kv::with_number(group.held_prefix(), message);
  const std::string forget =
      kv::TransactionWriter()
          .when(count_is(kv::with_number(group.topic.message_prefix(), message), 0))
          .then({kv::Step::Kind::remove, {open}})
          .encode();
  kv::TransactionWriter writer;
  add_claim(writer.when(count_is(open, 1)).when(count_is(held, 0)), message);
  return writer.otherwise({kv::Step::Kind::transaction, {}, forget}).encode();
}

// Takes the first of the messages that is beyond the cursor by then.
std::string Consumer::offer_new(Revision cursor, const std::vector<Revision>& messages) const {
  const std::string key = member_->group.cursor_key();
  std::string later;
  for (auto message = messages.rbegin(); message != messages.rend(); ++message) {
    const std::string moved = Group::cursor_value(*message);
    kv::TransactionWriter writer;
    writer.when({Target::value, Relation::at_least, {key}, 0, Group::cursor_value(cursor)})
        .when({Target::value, Relation::less, {key}, 0, moved})
        .then({kv::Step::Kind::put, {key}, moved});
    add_claim(writer, *message);
    if (!later.empty()) writer.otherwise({kv::Step::Kind::transaction, {}, later});
    later = writer.encode();
  }
  return later;
}

Move Consumer::after_offer(const kv::StepResult& offer) {
  const kv::StepResult* taken = &offer;
  std::uint32_t tried = 1;
  for (; !taken->succeeded && !taken->results.empty(); ++tried) taken = &taken->results.front();
  const auto& steps = taken->results;
  if (steps.size() < 3) {
    if (!taken->succeeded) member_->offers = std::min(2 * member_->offers, kOffersMax);
    return {.transaction = first()};
  }
  member_->offers = std::clamp(2 * tried - 1, std::max(member_->offers - 1, 1U), kOffersMax);
  const auto from_end = [&steps](std::size_t count) {
    return steps[steps.size() - count].decode_entries();
  };
  if (from_end(1).empty() || from_end(2).empty() || from_end(3).empty())
    return {.transaction = first()};
  const kv::Entry open = from_end(3).front();
  const kv::Entry held = from_end(2).front();
  claim_ = {std::string(held.key), held.created,        held.lease,
            std::string(open.key), number_in(held.key), std::string(from_end(1).front().value),
            open.version};
  return {};
}

}  // namespace paxledger::recipes
