// New messages with consecutive numbers, which a group hands out under two keys:
//
//   range/LAST   →  FIRST                 They are out for the first time, and not settled.
//   holder/LAST  →  [FIRST,"host:pid"]    It has the lease of the member, and the take's revision.
//
// A settlement cuts its messages out of the range, which may leave two ranges. The holder keeps its
// key, and goes with the last of them. A message that fails gets the keys of a single message. So
// does each message of a range whose holder has expired, at the next take. That is why retries,
// suspects and dead letters know nothing of ranges.
#pragma once

#include <optional>
#include <vector>

#include "core/kv/runs/run.hpp"
#include "core/kv/topics/keys.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// Fewer messages get keys of their own. It is part of the replicated behaviour.
inline constexpr std::uint64_t kRangeMessagesMin = 4;

// Both accept any value, and give no more numbers than a take may have.
[[nodiscard]] NumberRange numbers_of_range(const Entry& range);
[[nodiscard]] Revision first_of_holder(const Entry& holder);

// Returns the key `holder/LAST` that covers the number.
[[nodiscard]] std::optional<Entry> holder_of(const Tree& tree, const GroupKeys& group,
                                             Revision number);

// The ranges of a group.
struct GivenRanges {
  static GivenRanges of(const Tree& tree, const GroupKeys& group);

  std::uint64_t held = 0;             // messages
  std::vector<NumberRange> returned;  // These have no holder. Their numbers rise.
  std::uint64_t work = 0;             // in keys
};

// `member` is the value that `held/N` would get.
void put_range(WriteTransaction& writes, const GroupKeys& group, NumberRange numbers,
               std::string_view member, LeaseId lease);
// For a rewind. A range that begins below `first` keeps that part, but loses its holder.
void forget_ranges_from(WriteTransaction& writes, const GroupKeys& group, Revision first);

// The ranges of one holder, while a command settles their messages.
class HeldRanges {
 public:
  HeldRanges(const Tree& tree, const GroupKeys& group, const Entry& holder);

  [[nodiscard]] const std::vector<NumberRange>& left() const { return left_; }
  // Cuts these numbers out, and returns those that were left, by rising numbers.
  std::vector<NumberRange> cut(NumberRange numbers);
  // Writes what has changed. Call it once.
  void store(WriteTransaction& writes, const GroupKeys& group) const;

 private:
  Revision last_;  // of the holder
  std::vector<NumberRange> before_;
  std::vector<NumberRange> left_;
};

}  // namespace paxledger::kv
