// Finds out which messages the readers of a topic still need.
//
// A message is *finished* once every group and every named subscriber has acknowledged it. A topic
// with the default retention keeps all others. It keeps finished ones too, for late groups and
// rewinds, until a pruning or the budget needs their room (DropFinished, in carry.hpp). Without any
// reader nothing is finished, unless the topic has the key `transient`.
//
// The place of a ZeroMQ subscriber stays behind the messages that its socket has *received*, until
// later ones follow. So those can fill a topic for good, and the budget may have them dropped too.
// The subscriber then reads them from the history.
#pragma once

#include <optional>
#include <vector>

#include "core/kv/runs/run.hpp"
#include "core/kv/topics/reading.hpp"

namespace paxledger::kv {

// Up to where a named subscriber counts as having finished the messages.
enum class SubscriberMark : std::uint8_t { place, received };

// Returns kNumberMax if no group has a cursor.
[[nodiscard]] Revision lowest_cursor(const std::vector<GroupPlace>& groups);

// The messages that groups have handed out, and that are not acknowledged. It is a bounded step.
struct GivenMessages {
  // The key `open/N`, `delayed/N`, `dead/N` or `range/N` of one group.
  struct Mark {
    NumberRange numbers;
    std::size_t group = 0;  // an index
    bool is_dead = false;
    bool is_range = false;

    [[nodiscard]] bool is_held(const Tree& tree, const GroupKeys& keys) const;
  };

  // Examines the start of the range, from its first kept message on.
  static GivenMessages in(const Tree& tree, const TopicKeys& topic,
                          const std::vector<GroupPlace>& groups, NumberRange range);
  // Returns the parts of `covered` that have no mark, by rising numbers.
  [[nodiscard]] std::vector<NumberRange> gaps() const;

  NumberRange covered{Revision(1), Revision(0)};  // `marks` has all that lie in here.
  std::vector<Mark> marks;
  std::optional<Revision> next;  // the first kept message of the range after `covered`
  std::uint64_t work = 0;        // in keys
};

// Returns a number above which no message is finished, or 0 if the topic has not the default
// retention. Below it, only those are unfinished that a group has handed out.
[[nodiscard]] Revision finished_through(const Tree& tree, const TopicKeys& topic);

struct FinishedMessages {
  std::vector<NumberRange> ranges;  // Each has a kept message.
  std::optional<Revision> next;     // where to continue, if the range may have further ones
  std::uint64_t work = 0;           // in keys of groups
};
// Finds the finished messages at the start of the range, in a bounded step.
[[nodiscard]] FinishedMessages find_finished(const Tree& tree, const TopicKeys& topic,
                                             NumberRange range,
                                             SubscriberMark mark = SubscriberMark::place);

}  // namespace paxledger::kv
