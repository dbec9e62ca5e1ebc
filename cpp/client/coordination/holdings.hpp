// The messages that a member of a group holds, and the leases under which it holds them.
#pragma once

#include <set>

#include "client/coordination/topics.hpp"

namespace paxledger::client {

struct MemberSettings {
  std::uint64_t ttl_ms = 10'000;
  bool skips_old = false;  // a new group begins after the newest message
  // 0 is none for each of these.
  std::uint32_t attempts_max = 0;
  std::uint64_t backoff_ms = 0;  // after the first failure; it doubles with each further one
  std::uint64_t backoff_ms_max = 0;
  std::uint64_t ack_within_ms = 0;
  std::uint32_t concurrency = 0;  // of a worker, which keeps no order
};

// What a member says of messages.
struct Verdict {
  using Kind = kv::Settlement::Verdict;

  Kind kind = Kind::done;                 // the settings may turn `failed` into `dead`
  std::optional<std::uint64_t> delay_ms;  // of `failed`; by default the backoff
  std::string error;
  // The message is no longer held from now on, and the client tries until a node has heard of it.
  bool is_final = kind != Kind::done;
};

class Holdings;

// Thread-safe.
class Message final : public Hold {
 public:
  Message(Client& client, std::shared_ptr<Holdings> holdings)
      : Hold(client), holdings_(std::move(holdings)) {}

  // From now on, giving it back counts as an attempt.
  void see() { is_seen_ = true; }
  // Starts its time limit again; 0 is that of the settings. Errors: Reason::lock_lost.
  [[nodiscard]] Result<void> extend(std::uint64_t milliseconds);
  [[nodiscard]] bool is_overdue() const { return is_overdue_; }
  void settle(const Verdict& verdict, Client::Callback done);
  void release(Client::Callback done) override { settle({Verdict::Kind::failed}, std::move(done)); }
  // What acknowledges it in a transaction.
  [[nodiscard]] Attempt::Part acknowledgement();

 private:
  friend Holdings;
  void ended() override;

  const std::shared_ptr<Holdings> holdings_;
  std::atomic<bool> is_seen_ = false;
  std::atomic<bool> is_overdue_ = false;
  std::optional<Clock::time_point> due_;
  std::string unsent_;  // its final kv::Settlement, until a node has confirmed it
  int sendings_ = 0;    // of that, under way
};
using Messages = std::vector<std::shared_ptr<Message>>;

// Used under the lock of its Background, except for settle().
//
// Invariants:
//  1. Each message that the cluster holds under the current lease is known here, or is on its way.
//     After a take without an answer, the lease is therefore retired.
//  2. A retired lease is ended as soon as its known messages are settled. That gives back all
//  others,
//     and makes a late take fail.
class Holdings : public std::enable_shared_from_this<Holdings> {
 public:
  Holdings(Client& client, kv::GroupKeys its_group, const MemberSettings& its_settings)
      : group(std::move(its_group)), settings(its_settings), background_(client.background()) {}

  // For the next take; kNoLease if there is none.
  [[nodiscard]] LeaseId lease();
  void add_lease(LeaseId id, LeaseClock::time_point sent);
  void retire();
  // Precondition: they were taken with lease().
  [[nodiscard]] Messages add(const kv::Take::Taken& taken, Revision token);
  // One that has a lease of its own, or is about to get one.
  void add_alone(const std::shared_ptr<Message>& message);

  // Outcome::count is the number of those that were no longer held; for `done` and `dead` that is
  // the error Reason::lock_lost. Errors: bad_request, for a message of another member.
  void settle(const Messages& messages, const Verdict& verdict, Client::Callback done);
  // Gives everything back. Calls `done` when the cluster has it, or does not answer.
  void close(const Client::Callback& done);

  [[nodiscard]] bool holds_any() const { return held_count_ > 0; }
  [[nodiscard]] bool holds_suspect() const;
  // Whether messages may be on their way back, which a take would overtake.
  [[nodiscard]] bool is_giving_back() const;

  const kv::GroupKeys group;
  const MemberSettings settings;
  std::function<void()> on_change = [] {};  // of is_giving_back()
  bool is_taking = false;                   // so the lease is not idle

 private:
  friend Message;
  struct Lease {
    std::set<std::shared_ptr<Message>> messages;  // held, or with an unsent verdict
    bool is_ending = false;
  };

  [[nodiscard]] std::string encode(const Message& message, const Verdict& verdict) const;
  void settle_alone(const std::shared_ptr<Message>& message, const Verdict& verdict,
                    const Client::Callback& done);
  void send(const Messages& messages, const Client::Callback& done);
  void take_answer(const Messages& messages, const Outcome& outcome);
  void remove(const std::shared_ptr<Message>& message);
  void drop_all(LeaseId id);
  void give_up(LeaseId id, const std::string& reason);
  void end_retired();
  void after_request(bool has_failed);
  void tick();

  const std::shared_ptr<Background> background_;
  std::map<LeaseId, Lease> leases_;
  LeaseId current_;
  Clock::time_point used_at_;
  std::size_t held_count_ = 0;  // of the messages of those leases
  std::weak_ptr<Message> suspect_;
  std::vector<std::weak_ptr<Message>> alone_;
  bool is_ticking_ = false;
  Waiters closers_;
};

}  // namespace paxledger::client
