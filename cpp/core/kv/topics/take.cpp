// kv::Take: hands messages to a member of a group.
//
// Selection chooses them without changing anything: first those that came back, then new ones above
// the cursor. run() then writes the cursor, and `open/N` and `held/N` for each.
//
// A message that came back because its member crashed is a *suspect*: it may have caused the crash.
// A suspect is handed out alone: it is the only message of its take, although its worker may have
// others from earlier takes. It becomes a dead letter only after it has used up its attempts and
// was handed out alone the last time. So a poison message does not take its whole batch with it.
#include <algorithm>

#include "core/kv/topics/commands.hpp"
#include "core/kv/topics/topic_writer.hpp"

namespace paxledger::kv {
namespace {

// The text is part of the replicated state, so never reword it.
constexpr std::string_view kCrashError = "\"its member stopped without acknowledging it\"";

// Tells whether all held messages may belong to this same member before a restart. It must then
// wait for them, to keep their order. That is ruled out if their holder has renewed since this
// member joined, and pointless if later messages have overtaken them already.
bool may_be_previous_holder(const Tree& tree, const GroupKeys& group, const Take::Request& request,
                            Revision cursor_moved) {
  if (request.joined == ClusterTime(0)) return false;
  NumberedWalk held(tree, group.held_prefix());
  const LeaseId holder = held ? held.entry.lease : kNoLease;
  const auto lease = Leases::find(tree, holder);
  if (!lease || lease->deadline > request.joined.plus(lease->ttl_ms * 1000)) return false;
  for (std::size_t count = 0; held; held.advance()) {
    if (held.entry.lease != holder || held.entry.created < cursor_moved) return false;
    if (++count > kMessagesAtOnceMax) return false;
  }
  return true;
}

// Chooses the messages that a member gets. It changes nothing.
class Selection {
 public:
  Selection(const Tree& tree, const GroupKeys& group, const Take::Request& request, Revision last)
      : cursor(last), tree_(tree), group_(group), request_(request) {
    const std::uint64_t held = count_numbered(tree, group.held_prefix());
    room_ =
        std::min<std::uint64_t>(request.count, kHeldMessagesMax - std::min(held, kHeldMessagesMax));
    taken.is_held_back = room_ == 0;
    const std::vector<Entry> returned = returned_messages(tree, group, kMessagesAtOnceMax);
    work = returned.empty() ? 0 : held + returned.size();
    for (const Entry& open : returned) {
      if (room_ > 0) {
        consider(open);
      } else {
        taken.has_more = true;
      }
    }
    // Further messages may have come back, and new ones must not overtake them.
    if (returned.size() == kMessagesAtOnceMax && !taken.is_held_back) return;
    for (NumberedWalk next(tree, group.topic.message_prefix(), last.next());
         next && add({next.number, 1, next.entry.value}); next.advance()) {
      cursor = next.number;
    }
  }

  Take::Taken taken;
  Revision cursor;
  // Messages that became dead letters or were deleted by the retention, with their attempts.
  std::vector<std::pair<Revision, std::uint64_t>> given_up;
  std::uint64_t work = 0;

 private:
  // Decides about one message that came back.
  void consider(const Entry& open) {
    const Revision number = number_in(open.key);
    if (number > cursor) return;  // somebody has moved the cursor back, so it counts as new
    const auto message = tree_.find(with_number(group_.topic.message_prefix(), number));
    const std::uint64_t attempts = attempts_in(open);
    const bool is_used_up = request_.attempts_max != 0 && attempts >= request_.attempts_max;
    if (!message || (is_used_up && detail_in(open) == kGivenAlone)) {
      given_up.emplace_back(number, attempts);
    } else if (detail_in(open) == kGivenBack) {
      add({number, attempts + 1, message->value});
    } else if (request_.has_suspect) {
      taken.is_held_back = true;
    } else {
      taken.is_suspect = taken.messages.empty() && add({number, attempts + 1, message->value});
      taken.has_more = true;
      room_ = 0;
    }
  }

  // Returns false if there is no room for the message.
  bool add(const Take::Taken::Message& message) {
    bytes_ += message.value.size();
    if (bytes_ > kMessageBytesAtOnceMax && !taken.messages.empty()) room_ = 0;
    if (room_ == 0) {
      taken.has_more = true;
      return false;
    }
    --room_;
    taken.messages.push_back(message);
    return true;
  }

  const Tree& tree_;
  const GroupKeys& group_;
  const Take::Request& request_;
  std::uint64_t room_ = 0;
  std::size_t bytes_ = 0;
};

void hand_out(WriteTransaction& writes, const GroupKeys& group, const Take::Request& request,
              const Take::Taken& taken) {
  invariant(taken.messages.size() <= request.count, "a member gets no more than it asked for");
  invariant(!taken.is_suspect || taken.messages.size() == 1, "a suspect is handed out alone");
  const bool is_alone = taken.is_suspect || (taken.messages.size() == 1 && !request.has_others);
  const std::string open = group.open_prefix();
  const std::string held = group.held_prefix();
  for (const auto& each : taken.messages) {
    writes.put(with_number(open, each.number),
               attempts_value(each.attempt, is_alone ? kGivenAlone : kGivenWithOthers));
  }
  for (const auto& each : taken.messages)
    writes.put(with_number(held, each.number), request.member, request.lease);
}

}  // namespace

std::string Take::Request::encode() const {
  std::string bytes;
  append_le(bytes, lease.value());
  append_le(bytes, count);
  append_le(bytes, attempts_max);
  bytes += {static_cast<char>(has_others), static_cast<char>(has_suspect)};
  append_le(bytes, joined.value());
  return bytes.append(member);
}

Take::Request Take::request() const {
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

std::string_view Take::validate() const {
  const Request wanted = request();
  const bool is_valid = is_of_group() && wanted.encode() == body && wanted.count >= 1 &&
                        wanted.count <= kMessagesAtOnceMax &&
                        wanted.member.size() <= kLabelBytesMax;
  return is_valid ? "" : "expected a group, a lease, and a count of 1 to 1000";
}

std::string Take::text(const TextContext& context) const {
  return "take up to " + std::to_string(request().count) + " of " + subject(context);
}

Fields Take::fields() const {
  const Request wanted = request();
  return with_subject({{"count", std::uint64_t{wanted.count}},
                       {"lease", wanted.lease.value()},
                       {"max_attempts", std::uint64_t{wanted.attempts_max}},
                       {"member", wanted.member}});
}

Cost Take::cost(const Leases* /*leases*/) const {
  const Request wanted = request();
  // Each message gets two keys, and one of those is in the index of leases too.
  const std::uint64_t each =
      3 * (Tree::memory_of({prefix, {}}) + kNumberDigits) + wanted.member.size();
  return {wanted.count * each, 4 * std::uint64_t{wanted.count}};
}

CommandResult Take::run(WriteTransaction& writes) const {
  const Request wanted = request();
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
  if (cursor && may_be_previous_holder(writes.tree(), group, wanted, cursor->revision))
    return {ErrorCode::ok, writes.revision(), SharedBytes(Taken{.is_held_back = true}.encode())};

  const Selection selection(writes.tree(), group, wanted, last);
  const SharedBytes result(selection.taken.encode());
  writes.block_work() += {selection.work + selection.taken.messages.size(), result.size()};
  writes.begin_computed();
  for (const auto& [message, attempts] : selection.given_up) {
    writes.remove({with_number(group.open_prefix(), message)});
    topic.dead_letter(group, message, attempts, kCrashError);
  }
  if (selection.cursor != last) writes.put(cursor_key, GroupKeys::cursor_value(selection.cursor));
  hand_out(writes, group, wanted, selection.taken);
  return {ErrorCode::ok, writes.revision(), result};
}

}  // namespace paxledger::kv
