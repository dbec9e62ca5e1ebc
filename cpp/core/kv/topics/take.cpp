// kv::Take: hands messages to a member of a group.
//
// Selection chooses them without changing anything: first those that came back, then new ones above
// the cursor. run() then writes the cursor, and the keys of each single message and each range.
//
// A message that came back because its member crashed is a *suspect*: it may have caused the crash.
// A suspect is handed out alone: it is the only message of its take, although its worker may have
// others from earlier takes. It becomes a dead letter only after it has used up its attempts and
// was handed out alone the last time. So a poison message does not take its whole batch with it.
#include <algorithm>

#include "core/kv/topics/commands.hpp"
#include "core/kv/topics/failure_limit.hpp"
#include "core/kv/topics/queues.hpp"
#include "core/kv/topics/ranges.hpp"
#include "core/kv/topics/run_writer.hpp"
#include "core/kv/topics/taking.hpp"

namespace paxledger::kv {
namespace {

// Those above the cursor count as new.
bool has_returned_singles(const std::vector<Entry>& returned, Revision cursor) {
  return !returned.empty() && number_in(returned.front().key) <= cursor;
}

// Chooses the messages that a member gets. It changes nothing.
class Selection {
 public:
  Selection(const Tree& tree, const GroupKeys& group, const Take::Request& request, Revision last,
            std::uint64_t held_in_ranges)
      : cursor(last), list_(tree, group.topic.prefix), request_(request) {
    const std::uint64_t held = count_numbered(tree, group.held_prefix());
    room_ = std::min<std::uint64_t>(
        request.count, kHeldMessagesMax - std::min(held + held_in_ranges, kHeldMessagesMax));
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
    const bool has_further =
        returned.size() == kMessagesAtOnceMax ||
        (has_returned_singles(returned, last) && first_of_returned_queues(tree, group));
    if (has_further && !taken.is_held_back) {
      taken.has_more = true;
    } else if (last < kNumberMax && !has_too_many_failures(tree, group)) {
      add_new(list_.runs_in({last.next(), kNumberMax}, room_ + 1));
    }
  }

  Take::Taken taken;
  Revision cursor;
  // Messages that became dead letters or were dropped by the retention, with their attempts.
  std::vector<std::pair<Revision, std::uint64_t>> given_up;
  std::uint64_t work = 0;

 private:
  // Decides about one message that came back.
  void consider(const Entry& open) {
    const Revision number = number_in(open.key);
    if (number > cursor) return;  // somebody has moved the cursor back, so it counts as new
    const std::optional<Run> message = list_.first_in({number, number});
    const std::uint64_t attempts = attempts_in(open);
    const bool has_suspects = request_.attempts_max != kWithoutSuspects;
    const bool is_used_up =
        has_suspects && request_.attempts_max != 0 && attempts >= request_.attempts_max;
    if (!message || (is_used_up && detail_in(open) == kGivenAlone)) {
      given_up.emplace_back(number, attempts);
    } else if (!has_suspects || detail_in(open) == kGivenBack) {
      if (make_room(*message) > 0) taken.given.push_back({{number, number}, attempts + 1});
    } else if (request_.has_suspect) {
      taken.is_held_back = true;
    } else {
      taken.is_suspect = taken.given.empty();
      if (taken.is_suspect) taken.given.push_back({{number, number}, attempts + 1});
      taken.has_more = true;
      room_ = 0;
    }
  }

  void add_new(const std::vector<Run>& runs) {
    NumberRange stretch{Revision(1), Revision(0)};  // of consecutive numbers
    for (const Run& run : runs) {
      if (stretch.last.next() != run.first) {
        give(stretch);
        stretch = {run.first, number_before(run.first)};
        if (taken.given.size() + kRangeMessagesMin > kMessagesAtOnceMax) room_ = 0;
      }
      stretch.last = stretch.last.plus(make_room(run));
      if (stretch.last != run.last()) break;
    }
    give(stretch);
    work += runs.size();
  }

  void give(NumberRange numbers) {
    if (numbers.empty()) return;
    cursor = numbers.last;
    if (numbers.size() >= kRangeMessagesMin) return taken.given.push_back({numbers, 1, true});
    for (Revision number = numbers.first; number <= numbers.last; number = number.next())
      taken.given.push_back({{number, number}, 1});
  }

  // Returns how many messages of the run fit. The first message of a take always does.
  std::uint64_t make_room(const Run& run) {
    const std::uint64_t each =
        run.is_large ? kMessageBytesAtOnceMax : std::max<std::uint64_t>(run.bytes / run.count, 1);
    const std::uint64_t fitting =
        std::max<std::uint64_t>(bytes_left_ / each, bytes_left_ == kMessageBytesAtOnceMax ? 1 : 0);
    const std::uint64_t count = std::min({std::uint64_t{run.count}, room_, fitting});
    bytes_left_ -= std::min(bytes_left_, count * each);
    room_ = count < run.count ? 0 : room_ - count;
    taken.has_more = taken.has_more || count < run.count;
    return count;
  }

  const RunList list_;
  const Take::Request& request_;
  std::uint64_t room_ = 0;
  std::uint64_t bytes_left_ = kMessageBytesAtOnceMax;
};

void hand_out(WriteTransaction& writes, const GroupKeys& group, const Take::Request& request,
              const Take::Taken& taken) {
  std::uint64_t count = 0;
  for (const Take::Given& each : taken.given) count += each.numbers.size();
  invariant(count <= request.count, "a member gets no more than it asked for");
  invariant(!taken.is_suspect || count == 1, "a suspect is handed out alone");
  const bool is_alone = taken.is_suspect || (count == 1 && !request.has_others);
  const std::string open = group.open_prefix();
  const std::string held = group.held_prefix();
  for (const auto& [numbers, attempt, is_range] : taken.given) {
    if (is_range) continue;
    writes.put(with_number(open, numbers.first),
               attempts_value(attempt, is_alone ? kGivenAlone : kGivenWithOthers));
  }
  for (const auto& [numbers, attempt, is_range] : taken.given) {
    if (is_range) {
      put_range(writes, group, numbers, request.member, request.lease);
    } else {
      writes.put(with_number(held, numbers.first), request.member, request.lease);
    }
  }
}

// Gives the messages of ranges without a holder keys of their own, as they have after a crash. The
// next take hands them out, because no key may change twice in one command.
void reopen(WriteTransaction& writes, const GroupKeys& group,
            const std::vector<NumberRange>& returned) {
  const std::string open = group.open_prefix();
  const std::string value = attempts_value(1, kGivenWithOthers);
  std::uint64_t count = 0;
  for (const NumberRange range : returned) {
    if (count >= kBatchMessagesMax) break;
    count += range.size();
    writes.remove({with_number(group.range_prefix(), range.last)});
    for (const Run& run : RunList(writes.tree(), group.topic.prefix).runs_in(range, range.size())) {
      for (std::uint32_t i = 0; i < run.count; ++i)
        writes.put(with_number(open, run.first.plus(i)), value);
    }
  }
  writes.block_work().keys += count;
}

CommandResult result_of(const WriteTransaction& writes, const Take::Taken& taken) {
  return {ErrorCode::ok, writes.revision(), SharedBytes(taken.encode())};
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

Take::Request Take::Request::of(std::string_view body) {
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
  std::string list;
  Revision last;
  for (const auto& [numbers, attempt, is_range] : given) {
    append_varint(list, numbers.first.value() - std::exchange(last, numbers.last).value());
    append_varint(list, numbers.size());
    append_varint(list, attempt);
    list += static_cast<char>(is_range);
  }
  std::string bytes{static_cast<char>(is_held_back), static_cast<char>(is_suspect),
                    static_cast<char>(has_more)};
  append_varint_sized(bytes, list);
  return bytes.append(page);
}

Take::Taken Take::Taken::of(std::string_view value) {
  ByteReader in(value);
  Taken taken{in.number<std::uint8_t>() != 0, in.number<std::uint8_t>() != 0,
              in.number<std::uint8_t>() != 0};
  Revision last;
  for (ByteReader list(in.varint_sized()); !list.empty();) {
    const Revision first = last.plus(list.varint());
    last = first.plus(std::clamp<std::uint64_t>(list.varint(), 1, kBatchMessagesMax) - 1);
    taken.given.push_back({{first, last}, list.varint(), list.number<std::uint8_t>() != 0});
  }
  taken.page = in.rest();
  return taken;
}

std::string_view Take::validate() const {
  const Request wanted = request();
  const bool is_valid = is_of_group() && wanted.encode() == body && wanted.count >= 1 &&
                        wanted.count <= kBatchMessagesMax && wanted.member.size() <= kLabelBytesMax;
  return is_valid ? "" : "expected a group, a lease, and a count of 1 to 4000";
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
  const std::uint64_t count = std::min<std::uint64_t>(wanted.count, kMessagesAtOnceMax);
  // At worst, each message gets two keys, and one of those is in the index of leases too.
  const std::uint64_t each =
      3 * (Tree::memory_of({prefix, {}}) + kNumberDigits) + wanted.member.size();
  return {count * each, 4 * count};
}

CommandResult Take::run(WriteTransaction& writes) const {
  const Request wanted = request();
  const GroupKeys group = GroupKeys::of(prefix);
  RunWriter topic(writes, topic_of(prefix));
  const std::size_t keys_max = std::min<std::size_t>(wanted.count, kMessagesAtOnceMax);
  if (auto refused = refuse_take(writes, topic, group, wanted.lease, keys_max)) return *refused;
  const std::string cursor_key = group.cursor_key();
  const auto cursor = writes.find(cursor_key);
  const Revision last = GroupKeys::parse_cursor(cursor.value_or(Entry()).value);
  if (cursor && wanted.joined != ClusterTime(0) &&
      may_be_previous_holder(writes.tree(), {group.held_prefix(), group.holder_prefix()}, wanted,
                             cursor->revision)) {
    return result_of(writes, {.is_held_back = true});
  }

  writes.begin_computed();
  const GivenRanges ranges = GivenRanges::of(writes.tree(), group);
  writes.block_work().keys += ranges.work;
  if (!ranges.returned.empty()) {
    reopen(writes, group, ranges.returned);
    return result_of(writes, {.has_more = true});
  }
  // Only a thousand messages of a queue have keys at a time.
  if (first_of_returned_queues(writes.tree(), group) &&
      !has_returned_singles(returned_messages(writes.tree(), group, 1), last)) {
    reopen_returned_queue(writes, group, last);
    return result_of(writes, {.has_more = true});
  }
  remove_empty_queues(writes, group);
  const Selection selection(writes.tree(), group, wanted, last, ranges.held);
  writes.block_work().keys += selection.work + selection.taken.given.size();
  for (const auto& [message, attempts] : selection.given_up) {
    writes.remove({with_number(group.open_prefix(), message)});
    topic.dead_letter(group, message, attempts, kCrashError);
  }
  if (selection.cursor != last) writes.put(cursor_key, GroupKeys::cursor_value(selection.cursor));
  hand_out(writes, group, wanted, selection.taken);
  return result_of(writes, selection.taken);
}

}  // namespace paxledger::kv
