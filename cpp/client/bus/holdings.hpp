// The messages (jobs) that a member of a consumer group holds, and their leases.
//
// In the cluster, a held message has a key with the member's lease: its own `held/N`, or the holder
// of its range (core/kv/topics/ranges.hpp). Meanwhile, no other member of the group gets the
// message. The member ends that with a verdict, such as `done` or `failed`. A verdict names the
// lease and the *token*, the revision that created the key. So a verdict that arrives late cannot
// touch the message of its next holder.
//
// New messages are taken under the *current* lease. A *retired* lease gets no more messages, and is
// ended when those that it has are settled.
//
// What happens to a held message when the member loses its connection:
//  1. At first, nothing. A lease does not belong to a connection, and Renewals tries all nodes
//     (client/transport/renewals.hpp). If a renewal is confirmed in time, the message stays held.
//     A final verdict that found no node is sent again by tick(). All verdicts of work() are final.
//  2. Nine tenths of `ttl_ms` after it sent the last confirmed renewal, the client counts the lease
//     as lost, tries to revoke it, and drop_messages() ends its messages. The handler is not
//     interrupted. But Message::ending() tells it, upon which `paxledger work` kills its command.
//     An acknowledgement now fails with Reason::lock_lost.
//  3. Unless the revocation arrives first, the cluster expires the lease, no earlier than the full
//     `ttl_ms` after that renewal. That deletes the key. The cluster cannot tell this from a
//     crash: the attempt counts, and the message is now a *suspect*, which may have killed its
//     worker. A later take gets it without other messages. If its attempts are used up, and it
//     was handed out alone the last time, it becomes a dead letter instead.
//  4. When the connection returns, the member sends its pending verdicts, and ends the old lease.
//     A verdict counts if the key is still the member's, and is ignored otherwise. The member then
//     gets a new lease, and takes messages again. Its fetches have waited, and see no error.
// So the job is not lost, but it may run twice, even at the same time. Its writes take effect only
// once if they share a transaction with Message::acknowledgement().
//
// With `keeps_in_outage`, step 2 differs. Nothing expires while the cluster is down, so the client
// continues to renew, and the messages are *in doubt*: they have not ended, but Message::left() is
// zero, and the member takes no others. A confirmed renewal makes them held again. If only this
// member was cut off, step 3 happens, and the member hears of it when its connection returns.
#pragma once

#include <map>

#include "client/bus/message.hpp"
#include "client/bus/message_reads.hpp"

namespace paxledger::client {

struct MemberSettings {
  std::uint64_t ttl_ms = 10'000;  // the time to live of the member's leases
  bool skips_old = false;         // A new group begins after the newest message.
  // 0 turns each of these off.
  std::uint32_t attempts_max = 0;
  std::uint64_t backoff_ms = 0;  // the first delay; doubles with each further failure
  std::uint64_t backoff_ms_max = 0;
  std::uint64_t ack_within_ms = 0;  // the visibility timeout, which the client enforces
  std::uint32_t concurrency = 0;    // Above 0, the member is a *worker*, which keeps no order.
  bool keeps_in_outage = false;
  std::optional<std::uint64_t> idle_ms;  // See Member::is_idle().
  // An overdue message stays held until the program settles it. work() sets this, so that a job
  // does not run again before its handler has ended.
  bool keeps_overdue = false;
};

// Callers hold the lock of the Background. Only settle() takes it itself.
//
// Invariants:
//  1. Each message that the cluster holds under the current lease is known here, or is on its way.
//     After a take without an answer, the lease is therefore retired.
//  2. A retired lease is ended as soon as its known messages are settled. That gives back the
//     unknown ones, and makes a late take fail.
//  3. A lease lists exactly its messages that are held or settling.
//  4. The timer runs while there is a lease.
class Holdings : public std::enable_shared_from_this<Holdings> {
 public:
  Holdings(Client& client, kv::GroupKeys its_group, const MemberSettings& its_settings)
      : group(std::move(its_group)), settings(its_settings), background_(client.background()) {}

  // Returns the current lease, or kNoLease. If it is lost, this drops its messages first.
  [[nodiscard]] LeaseId lease();
  // Makes a new lease the current one. `sent` is the time of the request that granted it.
  void add_lease(LeaseId id, LeaseClock::time_point sent);
  // Retires the current lease, if there is one.
  void retire();
  // The messages of a take, by rising numbers.
  struct Added {
    Messages loaded;
    Messages missing;  // `loaded` did not have their bytes. The caller must settle them.
  };
  // Precondition: the messages were taken with lease().
  [[nodiscard]] Added add(kv::Take::Taken taken, Revision token, LoadedMessages loaded);

  // Outcome::count is the number of messages that were no longer held. For `done` and `dead`, any
  // such message gives the error Reason::lock_lost. A message of another member is a bad_request.
  void settle(const Messages& messages, const Verdict& verdict, Client::Callback done);
  // Gives everything back. Calls `done` when the cluster has it, or does not answer.
  void close(const Client::Callback& done);

  [[nodiscard]] bool holds_any() const { return held_count_ > 0; }
  // Counts the messages that are held, or whose verdict no node has confirmed.
  [[nodiscard]] std::size_t unsettled_count() const;
  [[nodiscard]] bool is_in_doubt() const;
  // A *suspect* is a message whose last holder crashed. A worker runs one at a time, so that the
  // next crash can be blamed on the right message.
  [[nodiscard]] bool holds_suspect() const;
  // Returns whether a reply waits for room in the data. Further ones would pile up behind it.
  [[nodiscard]] bool awaits_room() const;
  // Returns whether messages may be on their way back, which a take would overtake.
  [[nodiscard]] bool is_giving_back() const;
  [[nodiscard]] std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

  const kv::GroupKeys group;
  const MemberSettings settings;
  // Called after each verdict's answer and each tick, when the state above may have changed.
  std::function<void()> on_change = [] {};
  bool is_taking = false;  // During a take, the current lease is not idle.

 private:
  friend Message;
  struct Lease {
    std::list<std::shared_ptr<Message>> messages;  // in the order in which they were taken
    bool is_ending = false;                        // The request that ends it is under way.
  };

  [[nodiscard]] Message::PendingVerdict decide(const Message& message,
                                               const Verdict& verdict) const;
  void end_with_verdict(Message& message, const Verdict& verdict);
  Detached send_verdicts(Messages messages, Client::Callback done);
  void send_reply(const std::shared_ptr<Message>& message, const Client::Callback& done);
  [[nodiscard]] std::string encode_reply(const Message& message);
  void on_verdicts_answered(const Messages& messages, const Outcome& outcome);
  void send_batched_verdicts();
  void remove(Message& message);

  void warn(const Message& message, const std::string& text);
  void warn_of_verdict(Message& message, const std::string& cause);
  void warn_of_answer(Message& message, const Outcome& outcome);
  void warn_of_doubts();

  void on_lease_lost(LeaseId id, const std::string& reason);
  void drop_messages(LeaseId id);
  void forget_lease(LeaseId id, const std::string& reason);
  void end_retired_leases();
  Detached end_lease(LeaseId id);
  void after_request(bool has_failed);

  Detached run_timer();
  void tick();
  void check_invariants() const;

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  std::map<LeaseId, Lease> leases_;  // All but `current_` are retired.
  LeaseId current_;
  Clock::time_point used_at_;   // The member last asked for the current lease at this time.
  std::size_t held_count_ = 0;  // held messages in `leases_`
  std::weak_ptr<Message> suspect_;
  std::weak_ptr<Message> without_room_;  // the last message whose reply found no room
  std::vector<Revision> replied_;        // The next reply deletes the keys of these.
  std::size_t settles_under_way_ = 0;
  Messages batched_;  // Their verdicts wait for the answer to one of those requests.
  bool is_timer_running_ = false;
  bool is_closed_ = false;
  Waiters close_waiters_;
  std::vector<std::string> warnings_;  // See Member::take_warnings().
};

}  // namespace paxledger::client
