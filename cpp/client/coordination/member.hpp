// A member of a group: it waits for its turn at a node, and then takes messages.
#pragma once

#include <deque>

#include "client/coordination/holdings.hpp"

namespace paxledger::client {

// One wait for messages. Its maker reads `messages` once it has ended.
struct Fetch {
  std::size_t count = 0;  // 0: it ends once the group exists
  Messages messages;
  std::optional<Clock::time_point> until;
  Client::Callback done;
};

// Thread-safe. Fetches that wait together share their requests.
//
// Invariants:
//  1. At most one request is under way, apart from polls that nobody waits for any more.
//  2. Unless it is a worker, it takes nothing while earlier messages are on their way back.
//  3. Once it is closed, it neither holds nor awaits a message.
class Member : public std::enable_shared_from_this<Member> {
 public:
  // It closes when the last copy of this pointer is gone.
  static std::shared_ptr<Member> open(Client& client, std::string_view topic,
                                      std::string_view group, const MemberSettings& settings);

  // Ends as soon as there are any messages; after `patience`, with none. The cluster then has
  // another second for an answer. Errors: Reason::closed, Reason::no_group, pruned (once, after a
  // restore), and until it has joined, those of an outage.
  void fetch(const std::shared_ptr<Fetch>& fetch, std::optional<Duration> patience,
             Client::Callback done);
  // The same as a blocking call.
  [[nodiscard]] Result<Messages> fetch(std::size_t count, std::optional<Duration> patience);
  // Also after its end. What it has got goes back unseen.
  void cancel(const std::shared_ptr<Fetch>& fetch, const Client::Callback& done);
  void settle(const Messages& messages, const Verdict& verdict, Client::Callback done) {
    holdings_->settle(messages, verdict, std::move(done));
  }
  // Ends all fetches, and keeps the messages.
  void stop();
  // Calls `done` when the cluster has its messages back, or does not answer.
  void close(const Client::Callback& done);

  // For open().
  Member(Client& client, kv::GroupKeys group, const MemberSettings& settings);

 private:
  void proceed();
  void choose_way();
  void run_recipe();
  void join();
  void await_turn();
  void grant();
  void take(LeaseId lease);
  void deliver(Messages messages);
  // A callback for the one request. It passes a success to `then`, and proceeds.
  [[nodiscard]] Client::Callback request(std::function<void(const Outcome&)> then);
  void fail(const Outcome& outcome);
  void pause();
  void end(std::shared_ptr<Fetch> fetch, const Outcome& outcome);
  void end_late(Duration grace);
  void watch_the_time();

  const std::shared_ptr<Background> background_;
  const std::shared_ptr<Holdings> holdings_;
  const std::string name_;
  std::function<std::unique_ptr<recipes::Recipe>(bool only_joins)>
      recipes_;  // while it may need them
  std::deque<std::shared_ptr<Fetch>> fetches_;
  CallOptions call_ = CallOptions().tied();
  Revision seen_;
  std::optional<ClusterTime> joined_;  // 0 once it is no newcomer
  bool has_begun_ = false;             // it waits through outages from now on
  bool expects_messages_ = false;
  std::size_t count_max_ = kv::kMessagesAtOnceMax;  // fewer at the data limit
  Clock::time_point answered_at_;
  std::uint64_t polls_ = 0;
  bool is_polling_ = false;
  bool is_busy_ = false;
  bool is_granting_ = false;
  bool pauses_ = false;  // after this request
  bool is_watching_time_ = false;
  bool is_stopped_ = false;
  Waiters closers_;
};

}  // namespace paxledger::client
