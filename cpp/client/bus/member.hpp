// A member of a consumer group. It gets messages for the fetches that wait.
//
// serve_fetches() is its loop. The member joins the group once. It then waits for its turn at a
// node, with a long poll that writes nothing. When the node says that a message is ready, the
// member gets a lease if it has none, and takes messages with one command. It takes again for as
// long as the cluster has more. The result of a take has only numbers. The node that answers adds
// the bytes that it has in memory, and the member reads the others before it delivers any.
//
// Once it has joined, a member outlasts outages: it pauses and tries again, and its fetches keep
// waiting. It waits in the same way for cluster version 6, and for the conversion of its topic. The
// messages that it has taken belong to its Holdings. holdings.hpp explains what happens to them
// when the connection is lost.
#pragma once

#include <deque>

#include "client/bus/holdings.hpp"

namespace paxledger::client {

class Inbox;

// One wait for messages. The caller sets `count`, and reads `messages` once the fetch has ended.
struct Fetch {
  // An inbox (inbox.hpp) splits its fetches in two, so that it can choose among several members.
  enum class Goal : std::uint8_t {
    messages,
    readiness,  // Ends when a take would probably find a message, and takes nothing.
    one_take,  // Ends after one take that gives a message or finds none. No message counts as seen.
  };

  std::size_t count = 0;  // With 0, the fetch ends as soon as the member has joined.
  Goal goal = Goal::messages;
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
  // The member closes when the last copy of this pointer is gone.
  static std::shared_ptr<Member> open(Client& client, std::string_view topic,
                                      std::string_view group, const MemberSettings& settings);

  // Ends as soon as there are any messages; after `max_wait`, with none. The cluster then has
  // another second for an answer. Errors: Reason::closed, Reason::no_group, pruned (once, after a
  // restore), and until it has joined, those of an outage.
  void fetch(const std::shared_ptr<Fetch>& fetch, std::optional<Duration> max_wait,
             Client::Callback done);
  // The same as a blocking call.
  [[nodiscard]] Result<Messages> fetch(std::size_t count, std::optional<Duration> max_wait);
  // Cancels a fetch, even one that has ended. Its messages go back without using up an attempt.
  void cancel(const std::shared_ptr<Fetch>& fetch, const Client::Callback& done);
  void settle(const Messages& messages, const Verdict& verdict, Client::Callback done) {
    holdings_->settle(messages, verdict, std::move(done));
  }
  // Ends all fetches, and refuses new ones. The member keeps the messages that it holds.
  void stop();
  // Stops, and gives all messages back. Calls `done` when the cluster has them, or does not answer.
  void close(const Client::Callback& done);

  // Returns whether the cluster has confirmed, for the `idle_ms` of the settings, that it has no
  // message, and then that the group has none left: none that is delayed, waits for a retry, or is
  // held by another member. That time restarts after each message, after an outage, and with
  // note_busy().
  [[nodiscard]] bool is_idle() const;
  void note_busy();
  // Returns why the member gets no messages, if it waits for the end of an outage or for room.
  [[nodiscard]] std::optional<std::string> obstacle() const;
  // Returns new sentences for the log of a worker: on messages that are lost, in doubt or dead, and
  // on verdicts that no node has confirmed.
  [[nodiscard]] std::vector<std::string> take_warnings();

  // Only open() calls this.
  Member(Client& client, kv::GroupKeys group, const MemberSettings& settings);

 private:
  friend Inbox;

  // The stage only moves forward.
  enum class Stage : std::uint8_t {
    starting,  // The member has never joined. An outage fails its fetches.
    running,   // The member waits through outages.
    stopped,
  };
  // What serve_fetches() is doing.
  enum class Activity : std::uint8_t {
    idle,      // The loop does not run.
    polling,   // The loop waits for its turn. A fetch with a `max_wait` replaces poll and loop.
    granting,  // The loop waits for a lease. close() waits too, so that it can end that lease.
    busy,      // The loop does anything else.
  };
  // What the loop does after a step.
  enum class Next : std::uint8_t { proceed, pause, leave_to_new_loop };

  // Starts the loop if it is needed. Every event that may give the member work calls this.
  void wake();
  Detached serve_fetches();
  [[nodiscard]] bool would_overtake() const;

  // The steps of the loop in serve_fetches().
  Async<Next> next_step(LeaseId lease);
  Async<Next> join();
  Async<Next> await_turn();
  Async<Next> confirm_idleness();
  Async<Next> grant_lease();
  Async<Next> take(LeaseId lease);
  Async<Next> receive(LeaseId lease, kv::Take::Taken taken, const Outcome& outcome);

  [[nodiscard]] std::string encode_take(LeaseId lease) const;
  // Notes the answer to a command. Returns whether it has succeeded, and the client is still open.
  [[nodiscard]] bool accept(const Outcome& outcome);
  [[nodiscard]] Next handle_failure(const Outcome& outcome);
  [[nodiscard]] Next handle_failed_read(const Error& error);

  [[nodiscard]] bool has_waited_enough() const;
  void count_idle_time(Clock::time_point sent, Duration wait);
  void deliver(Messages messages);
  void end_fetch(std::shared_ptr<Fetch> fetch, const Outcome& outcome);
  void end_fetches_if_stopped();
  void end_late_fetches(Duration grace = {});
  Detached enforce_max_wait();
  void check_invariants() const;

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const std::shared_ptr<Holdings> holdings_;
  const std::string name_;

  Stage stage_ = Stage::starting;
  Activity activity_ = Activity::idle;
  std::deque<std::shared_ptr<Fetch>> fetches_;
  std::uint64_t replaced_polls_ = 0;
  bool is_timer_running_ = false;
  Waiters close_waiters_;
  // The inboxes that count the member's messages, and are told of each Holdings::on_change.
  std::vector<std::weak_ptr<Inbox>> inboxes_;

  // The member has learned these from the cluster.
  CallOptions call_ = CallOptions().tied();
  Revision seen_;  // the newest revision of its commands
  Clock::time_point answered_at_;
  // When the member joined this cluster; empty before. With this time, the cluster keeps a
  // restarted member from overtaking the messages that it held before. It is 0 once that no longer
  // matters.
  std::optional<ClusterTime> joined_at_;
  bool expects_messages_ = false;
  std::optional<std::string> obstacle_;
  Clock::time_point busy_at_;
  Duration idle_time_{};        // time that answered polls have waited since `busy_at_`
  bool is_group_done_ = false;  // as the cluster said at the end of that time
  std::size_t count_max_ = kv::kBatchMessagesMax;  // A take asks for fewer at the data limit.
  unsigned failed_reads_ = 0;  // of the bytes of the last takes in a row; each doubles the pause
};

}  // namespace paxledger::client
