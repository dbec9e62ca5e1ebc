// The changes that several commands make to a topic.
//
// A command adds, acknowledges or delays messages through a TopicWriter, and then calls finish(),
// which does what follows from that:
//  1. It drops the oldest messages above the retention's count.
//  2. After a change of groups or of the retention, it *sweeps*: it drops the messages that all
//     groups have acknowledged. One command does a bounded part, and the key `sweep` has the rest.
//  3. It sets the timer for the next delay that ends, or for the rest of the sweep.
//
// RunWriter (run_writer.hpp) keeps the messages as runs. The blocks of cluster versions below 6
// need another form (core/kv/topics_as_keys/writer.hpp), and this class has what the two share.
#pragma once

#include <memory>

#include "core/kv/topics/commands.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kPurgedGroupsMax = 1000;

// A TopicWriter lives for one command.
//
// Invariants:
//  1. It changes no key twice, because a key has one change per revision.
//  2. After finish(), the timer is due no later than 100 ms after anything that waits for it.
class TopicWriter {
 public:
  // Returns the writer for the version of the cluster.
  static std::unique_ptr<TopicWriter> of(WriteTransaction& writes, std::string_view name);
  TopicWriter(const TopicWriter&) = delete;
  TopicWriter& operator=(const TopicWriter&) = delete;
  virtual ~TopicWriter() = default;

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

  // Adds the message under this number, now or after its delay, and returns the number. A duplicate
  // returns the number of its original. `index` is as in Location.
  Revision publish(const Publication& message, Revision number, std::uint32_t index);
  virtual void add_message(Revision number, std::string_view value, std::uint32_t index) = 0;
  [[nodiscard]] virtual bool keeps(Revision message) const = 0;
  // Makes the message a dead letter. `error` is a JSON string. Precondition: its `open/N` is gone.
  void dead_letter(const GroupKeys& group, Revision message, std::uint64_t attempts,
                   std::string_view error);
  // Drops the messages that no group needs, if the retention is `until_acked`. Call it after all
  // changes of groups.
  virtual void drop_if_acknowledged(NumberRange range) = 0;
  // Lets finish() apply the retention to all messages from this one on.
  void sweep_from(Revision message) { sweeps_from_ = message; }

  struct Purged {
    std::uint64_t count = 0;
    Revision next;  // the first message that the purge has not examined, or 0
  };
  // Drops a bounded part of the range, except messages that a member holds and dead letters.
  // Precondition: the topic has at most kPurgedGroupsMax groups.
  virtual Purged purge(NumberRange range) = 0;

  // With `is_timer_due`, the timer is removed or set again, unless further work is due already.
  virtual void finish(bool is_timer_due) = 0;
  void finish() { finish(false); }
  // Replaces finish() for a command that may put nothing.
  virtual void finish_drops() {}

 protected:
  TopicWriter(WriteTransaction& writes, std::string_view name) : writes_(writes), keys_(name) {}

  // Returns the lowest number that the topic keeps, or 0.
  [[nodiscard]] virtual Revision first_message() const = 0;
  // Returns the groups that must acknowledge a message, or none if acknowledgements drop nothing.
  [[nodiscard]] const std::vector<GroupPlace>& acking_groups();
  // Returns the number of the message that has this id, or else gives the id to `number`.
  [[nodiscard]] Revision claim_id(std::string_view id, std::uint64_t id_ms, Revision number);
  // Deletes the keys of a message that has come back, or waits for its retry.
  void forget_in_group(const GroupKeys& group, Revision message);
  // The last step of finish(). `rest` is where the next command must continue the sweep.
  void finish_sweep(std::optional<Revision> rest, bool is_timer_due);

  WriteTransaction& writes_;
  TopicKeys keys_;
  std::optional<Revision> sweeps_from_;

 private:
  void set_timer(bool is_due);

  std::optional<Result<Retention>> retention_;
  std::optional<TopicClock> clock_;
  std::optional<std::vector<GroupPlace>> groups_;
  bool has_dead_letters_ = false;
};

// A transaction of a client of 0.6.0 acknowledges a message by deleting its `open/N`. This drops
// the messages that are no longer needed then. It puts no key.
void follow_acknowledgements(WriteTransaction& writes);

}  // namespace paxledger::kv
