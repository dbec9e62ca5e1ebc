// The changes that several commands make to a topic.
#pragma once

#include "kv/topics/reading.hpp"
#include "kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

// For one command.
//
// Invariants:
//  1. It changes no key twice, because a key has one change per revision.
//  2. After finish(), the timer is due no later than 100 ms after anything that waits for it.
class TopicWriter {
 public:
  TopicWriter(WriteTransaction& writes, std::string_view name);

  // Whether a command may go on that grants so many leases. Ask before the first change.
  [[nodiscard]] std::optional<Refusal> check(std::size_t leases) const;

  [[nodiscard]] const TopicKeys& keys() const { return keys_; }
  // Without a valid one, the topic keeps all.
  [[nodiscard]] Retention retention();
  [[nodiscard]] bool has_valid_retention();
  // On the clock of the topic.
  [[nodiscard]] std::uint64_t due_in(std::uint64_t delay_ms);

  // 0 is for ever.
  void put_for(std::string_view key, std::string_view value, std::uint64_t ttl_ms);
  void add_message(Revision number, std::string_view value);
  // Precondition: its `open/N` is gone. `error` is a JSON string.
  void set_aside(const GroupKeys& group, Revision message, std::uint64_t attempts,
                 std::string_view error);
  // Call it after all changes of groups.
  void drop_if_acknowledged(Revision message);
  // Those of the dropped messages. A dead message would else keep all later marks.
  void drop_time_marks();
  // Lets finish() apply the retention to all messages from this one on.
  void sweep_from(Revision message) { sweeps_from_ = message; }

  // `is_timer_due`: the timer must be removed or set anew, unless more is due.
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
  std::optional<Result<Retention>> retention_;
  std::optional<TopicClock> clock_;
  std::optional<std::vector<GroupPlace>> groups_;
  std::optional<Revision> first_added_;
  std::optional<Revision> sweeps_from_;
  std::vector<Revision> dropped_;
  bool has_set_aside_ = false;
};

// A transaction acknowledges a message by deleting its `open/N`. This deletes the messages that are
// no longer needed then. It puts nothing.
void follow_acknowledgements(WriteTransaction& writes);

}  // namespace paxledger::kv
