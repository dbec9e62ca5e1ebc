// kv::Take of kv/topics/commands.hpp.
#include <algorithm>

#include "kv/topics/commands.hpp"
#include "kv/topics/topic_writer.hpp"

namespace paxledger::kv {
namespace {

// Part of the replicated state: never reword it.
constexpr std::string_view kCrashError = "\"its member stopped without acknowledging it\"";

// A member that restarts must not overtake the messages that it held. It cannot be their holder if
// that has renewed since it joined, and no order is left to keep once others have overtaken them.
bool may_follow_itself(const Tree& tree, const GroupKeys& group, const Take::Wish& wish,
                       Revision cursor_moved) {
  if (wish.joined == ClusterTime(0)) return false;
  NumberedWalk held(tree, group.held_prefix());
  const LeaseId holder = held ? held.entry.lease : kNoLease;
  const auto lease = Leases::find(tree, holder);
  if (!lease || lease->deadline > wish.joined.plus(lease->ttl_ms * 1000)) return false;
  for (std::size_t count = 0; held; held.advance()) {
    if (held.entry.lease != holder || held.entry.created < cursor_moved) return false;
    if (++count > kMessagesAtOnceMax) return false;
  }
  return true;
}

// Which messages a member gets. It changes nothing.
class Selection {
 public:
  Selection(const Tree& tree, const GroupKeys& group, const Take::Wish& wish, Revision last)
      : cursor(last), tree_(tree), group_(group), wish_(wish) {
    const std::uint64_t held = count_numbered(tree, group.held_prefix());
    room_ =
        std::min<std::uint64_t>(wish.count, kHeldMessagesMax - std::min(held, kHeldMessagesMax));
    taken.is_held_back = room_ == 0;
    const std::vector<Entry> returned = returned_messages(tree, group, kMessagesAtOnceMax);
    work = returned.empty() ? 0 : held + returned.size();
    for (const Entry& open : returned) {
      room_ > 0 ? consider(open) : void(taken.has_more = true);
    }
    if (returned.size() == kMessagesAtOnceMax && !taken.is_held_back) return;  // more came back
    for (NumberedWalk next(tree, group.topic.message_prefix(), last.next());
         next && add({next.number, 1, next.entry.value}); next.advance()) {
      cursor = next.number;
    }
  }

  Take::Taken taken;
  Revision cursor;
  std::vector<std::pair<Revision, std::uint64_t>> given_up;  // with their attempts
  std::uint64_t work = 0;

 private:
  // A crash says nothing about which of several messages caused it. So each is tried alone, and
  // only a crash with one message can set that aside.
  void consider(const Entry& open) {
    const Revision number = number_in(open.key);
    if (number > cursor) return;  // somebody has moved the cursor back, so it counts as new
    const auto message = tree_.find(with_number(group_.topic.message_prefix(), number));
    const std::uint64_t attempts = attempts_in(open);
    const bool is_used_up = wish_.attempts_max != 0 && attempts >= wish_.attempts_max;
    if (!message || (is_used_up && detail_in(open) == kGivenAlone)) {
      given_up.emplace_back(number, attempts);
    } else if (detail_in(open) == kGivenBack) {
      add({number, attempts + 1, message->value});
    } else if (wish_.has_suspect) {
      taken.is_held_back = true;
    } else {
      taken.is_suspect = taken.messages.empty() && add({number, attempts + 1, message->value});
      taken.has_more = true;
      room_ = 0;
    }
  }

  bool add(const Take::Taken::Message& message) {
    bytes_ += message.value.size();
    if (bytes_ > kMessageBytesAtOnceMax && !taken.messages.empty()) room_ = 0;
    if (room_ == 0) return taken.has_more = true, false;
    --room_;
    taken.messages.push_back(message);
    return true;
  }

  const Tree& tree_;
  const GroupKeys& group_;
  const Take::Wish& wish_;
  std::uint64_t room_ = 0;
  std::size_t bytes_ = 0;
};

void hand_out(WriteTransaction& writes, const GroupKeys& group, const Take::Wish& wish,
              const Take::Taken& taken) {
  const bool is_alone = taken.is_suspect || (taken.messages.size() == 1 && !wish.has_others);
  const std::string open = group.open_prefix();
  const std::string held = group.held_prefix();
  for (const auto& each : taken.messages) {
    writes.put(with_number(open, each.number),
               attempts_value(each.attempt, is_alone ? kGivenAlone : kGivenWithOthers));
  }
  for (const auto& each : taken.messages)
    writes.put(with_number(held, each.number), wish.member, wish.lease);
}

}  // namespace

std::string Take::Wish::encode() const {
  std::string bytes;
  append_le(bytes, lease.value());
  append_le(bytes, count);
  append_le(bytes, attempts_max);
  bytes += {static_cast<char>(has_others), static_cast<char>(has_suspect)};
  append_le(bytes, joined.value());
  return bytes.append(member);
}

Take::Wish Take::wish() const {
  ByteReader in(body);
  return {in.id<LeaseId>(),
          in.number<std::uint32_t>(),
          in.number<std::uint32_t>(),
          in.number<std::uint8_t>() != 0,
          in.number<std::uint8_t>() != 0,
          in.id<ClusterTime>(),
          in.rest()};
}

std::string Take::Taken::encode() const {
  std::string bytes{static_cast<char>(is_held_back), static_cast<char>(is_suspect),
                    static_cast<char>(has_more)};
  for (const auto& [number, attempt, value] : messages) {
    append_le(bytes, number.value());
    append_le(bytes, attempt);
    append_sized(bytes, value);
  }
  return bytes;
}

Take::Taken Take::Taken::of(std::string_view value) {
  ByteReader in(value);
  Taken taken{in.number<std::uint8_t>() != 0, in.number<std::uint8_t>() != 0,
              in.number<std::uint8_t>() != 0};
  while (!in.empty())
    taken.messages.push_back({in.id<Revision>(), in.number<std::uint64_t>(), in.sized()});
  return taken;
}

std::string_view Take::flaw() const {
  const Wish wanted = wish();
  const bool is_valid = is_of_group() && wanted.encode() == body && wanted.count >= 1 &&
                        wanted.count <= kMessagesAtOnceMax &&
                        wanted.member.size() <= kLabelBytesMax;
  return is_valid ? "" : "expected a group, a lease, and a count of 1 to 1000";
}

std::string Take::text(const TextContext& context) const {
  return "take up to " + std::to_string(wish().count) + " of " + subject(context);
}

Fields Take::fields() const {
  const Wish wanted = wish();
  return with_subject({{"count", std::uint64_t{wanted.count}},
                       {"lease", wanted.lease.value()},
                       {"max_attempts", std::uint64_t{wanted.attempts_max}},
                       {"member", wanted.member}});
}

Cost Take::cost(const Leases* /*leases*/) const {
  const Wish wanted = wish();
  // Two keys, one of them in the index of leases too.
  const std::uint64_t each =
      3 * (Tree::memory_of({prefix, {}}) + kNumberDigits) + wanted.member.size();
  return {wanted.count * each, 4 * std::uint64_t{wanted.count}};
}

CommandResult Take::run(WriteTransaction& writes) const {
  const Wish wanted = wish();
  const GroupKeys group = GroupKeys::of(prefix);
  TopicWriter topic(writes, topic_of(prefix));
  const std::string cursor_key = group.cursor_key();
  const auto cursor = writes.find(cursor_key);
  const Revision last = GroupKeys::parse_cursor(cursor.value_or(Entry()).value);
  auto refusal = topic.check(0);
  if (!refusal) refusal = writes.check_attach(wanted.lease, wanted.count);
  if (!cursor && writes.find(group.deleted_key()))
    refusal = {Reason::no_group, {}, group_of(prefix)};
  if (cursor && GroupKeys::cursor_value(last) != cursor->value)
    refusal = {Reason::invalid_cursor, {}, cursor_key};
  if (refusal) return CommandResult::of(*refusal);
  if (cursor && may_follow_itself(writes.tree(), group, wanted, cursor->revision))
    return {ErrorCode::ok, writes.revision(), SharedBytes(Taken{.is_held_back = true}.encode())};

  const Selection selection(writes.tree(), group, wanted, last);
  const SharedBytes result(selection.taken.encode());
  writes.block_work() += {selection.work + selection.taken.messages.size(), result.size()};
  writes.begin_computed();
  for (const auto& [message, attempts] : selection.given_up) {
    writes.remove({with_number(group.open_prefix(), message)});
    topic.set_aside(group, message, attempts, kCrashError);
  }
  if (selection.cursor != last) writes.put(cursor_key, GroupKeys::cursor_value(selection.cursor));
  hand_out(writes, group, wanted, selection.taken);
  return {ErrorCode::ok, writes.revision(), result};
}

}  // namespace paxledger::kv
