// KeySelection chooses the messages without changing anything, by the rules of topics/take.cpp.
// run() then writes the cursor, and `open/N` and `held/N` for each.
#include "core/kv/topics_as_keys/take_keys.hpp"

#include <algorithm>

#include "core/kv/topics/taking.hpp"
#include "core/kv/topics_as_keys/writer.hpp"

namespace paxledger::kv {
namespace {

// Chooses the messages that a member gets. It changes nothing.
class KeySelection {
 public:
  KeySelection(const Tree& tree, const GroupKeys& group, const Take::Request& request,
               Revision last)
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

  TakeKeys::Taken taken;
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
  bool add(const TakeKeys::Taken::Message& message) {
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

void hand_out_keys(WriteTransaction& writes, const GroupKeys& group, const Take::Request& request,
                   const TakeKeys::Taken& taken) {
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

std::string TakeKeys::Taken::encode() const {
  std::string bytes{static_cast<char>(is_held_back), static_cast<char>(is_suspect),
                    static_cast<char>(has_more)};
  for (const auto& [number, attempt, value] : messages) {
    append_le(bytes, number.value());
    append_le(bytes, attempt);
    append_sized(bytes, value);
  }
  return bytes;
}

TakeKeys::Taken TakeKeys::Taken::of(std::string_view value) {
  ByteReader in(value);
  Taken taken{in.number<std::uint8_t>() != 0, in.number<std::uint8_t>() != 0,
              in.number<std::uint8_t>() != 0};
  while (!in.empty())
    taken.messages.push_back({in.id<Revision>(), in.number<std::uint64_t>(), in.sized()});
  return taken;
}

std::string_view TakeKeys::validate() const {
  return request().count <= kMessagesAtOnceMax ? as_take().validate()
                                               : "expected a count of 1 to 1000";
}

CommandResult TakeKeys::run(WriteTransaction& writes) const {
  if (writes.version() >= kRunsVersion) return CommandResult::of({Reason::client_too_old});
  const Take::Request wanted = request();
  const GroupKeys group = GroupKeys::of(prefix);
  as_keys::Writer topic(writes, topic_of(prefix));
  const std::string cursor_key = group.cursor_key();
  const auto cursor = writes.find(cursor_key);
  const Revision last = GroupKeys::parse_cursor(cursor.value_or(Entry()).value);
  if (auto refused = refuse_take(writes, topic, group, wanted.lease, wanted.count)) return *refused;
  if (cursor &&
      may_be_previous_holder(writes.tree(), {group.held_prefix()}, wanted, cursor->revision))
    return {ErrorCode::ok, writes.revision(), SharedBytes(Taken{.is_held_back = true}.encode())};

  const KeySelection selection(writes.tree(), group, wanted, last);
  const SharedBytes result(selection.taken.encode());
  writes.block_work() += {selection.work + selection.taken.messages.size(), result.size()};
  writes.begin_computed();
  for (const auto& [message, attempts] : selection.given_up) {
    writes.remove({with_number(group.open_prefix(), message)});
    topic.dead_letter(group, message, attempts, kCrashError);
  }
  if (selection.cursor != last) writes.put(cursor_key, GroupKeys::cursor_value(selection.cursor));
  hand_out_keys(writes, group, wanted, selection.taken);
  return {ErrorCode::ok, writes.revision(), result};
}

}  // namespace paxledger::kv
