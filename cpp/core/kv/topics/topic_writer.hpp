// The changes that several commands make to a topic.
//
// A command adds, acknowledges or delays messages through a TopicWriter, and then calls finish(),
// which does what follows from that:
//  1. It deletes the oldest messages above the retention's count.
//  2. It notes the wall-clock time of new messages in a *time mark*, at most one a second.
//  3. After a change of groups or of the retention, it *sweeps*: it deletes the messages that all
//     groups have acknowledged. One command does a bounded part, and the key `sweep` has the rest.
//  4. It sets the timer for the next delay that ends, or for the rest of the sweep.
#pragma once

#include "core/kv/topics/reading.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// A TopicWriter lives for one command.
//
// Invariants:
//  1. It changes no key twice, because a key has one change per revision.
//  2. After finish(), the timer is due no later than 100 ms after anything that waits for it.
class TopicWriter {
 public:
  TopicWriter(WriteTransaction& writes, std::string_view name);

  // Refuses a command that grants this many leases, if there are too many or the block has read too
  // much. Call it before the first change.
  [[nodiscard]] std::optional<Refusal> check(std::size_t leases) const;

  [[nodiscard]] const TopicKeys& keys() const { return keys_; }
  // A topic without a valid retention keeps all messages.
  [[nodiscard]] Retention retention();
  [[nodiscard]] bool has_valid_retention();
  // Returns the time on the topic's clock after this delay. It also makes finish() set the timer.
  [[nodiscard]] std::uint64_t due_in(std::uint64_t delay_ms);

  // Puts a key with a time to live, or without one if `ttl_ms` is 0.
  void put_for(std::string_view key, std::string_view value, std::uint64_t ttl_ms);
  void add_message(Revision number, std::string_view value);
  // Makes the message a dead letter. `error` is a JSON string. Precondition: its `open/N` is gone.
  void dead_letter(const GroupKeys& group, Revision message, std::uint64_t attempts,
                   std::string_view error);
  // Deletes a message that this command has not written.
  void drop(Revision message);
  // Deletes the message if the retention is `until_acked` and no group needs it. Call it after all
  // changes of groups.
  void drop_if_acknowledged(Revision message);
  // Deletes the time marks that only dropped messages used. Otherwise one old dead letter would
  // keep all later marks.
  void drop_time_marks();
  // Lets finish() apply the retention to all messages from this one on.
  void sweep_from(Revision message) { sweeps_from_ = message; }

  // With `is_timer_due`, the timer is removed or set again, unless further work is due already.
  void finish(bool is_timer_due = false);

 private:
  [[nodiscard]] const std::vector<GroupPlace>& acking_groups();
  [[nodiscard]] Revision first_message() const;
  void mark_time(Revision message);
  // Returns the first message that the mark of this one covers.
  Revision drop_mark_if_unused(Revision message);
  // Each returns what is left for a later command.
  [[nodiscard]] bool trim_to_count(bool exactly);
  [[nodiscard]] std::optional<Revision> sweep();
  void set_timer(bool is_due);

  WriteTransaction& writes_;
  TopicKeys keys_;
  const std::string message_prefix_ = keys_.message_prefix();
  std::optional<Result<Retention>> retention_;
  std::optional<TopicClock> clock_;
  std::optional<std::vector<GroupPlace>> groups_;
  std::optional<Revision> first_added_;
  std::optional<Revision> sweeps_from_;
  std::vector<Revision> dropped_;
  bool has_dead_letters_ = false;
};

// A transaction acknowledges a message by deleting its `open/N`. This deletes the messages that are
// no longer needed then. It puts nothing.
void follow_acknowledgements(WriteTransaction& writes);

}  // namespace paxledger::kv
