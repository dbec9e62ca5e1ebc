// Waits for the replies to the requests of one topic.
//
// A request is an ordinary message. Its worker puts the key `NAME#reply/N` in the transaction that
// acknowledges it (Message::reply()), and deletes that key soon. The history keeps the put, so a
// watch after N finds the reply at any later time. One such watch serves all waits. If several
// groups reply, the first reply counts. A large reply has parts, which are read last
// (reply_keys.hpp).
//
// A request may also end without a reply: as a dead letter, or by a purge. A watch of that would
// bring all traffic of the topic. So a wait that lasts reads the state of its request instead,
// after 50 ms, and then at growing intervals of up to a second.
//
// A front may have tens of thousands of waits. So neither a page of the watch nor a tick of the
// timer walks through all of them.
#pragma once

#include <map>
#include <set>

#include "client/bus/request_state.hpp"
#include "client/keys/writes.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"

namespace paxledger::client {

// How the wait for a reply has ended.
struct Answer {
  enum class Kind : std::uint8_t {
    replied,
    failed,     // The request is a dead letter.
    dropped,    // No reply will come: it was purged, deleted, or acknowledged without one.
    timed_out,  // A reply may still come, and a later wait finds it.
    error,      // The publish has failed, or the wait: unauthorized, pruned or Reason::closed.
  };

  Kind kind = Kind::replied;
  Revision request;   // its number; 0 if the publish has failed
  SharedBytes value;  // the reply; for `failed`, the last error of the handler
  // Whether a worker has taken the request. Nothing if the cluster did not say so in time.
  std::optional<bool> is_taken;
  // Unless it is `replied`, this has a code and a sentence with all of the above. The code of
  // `failed` is compare_failed, that of `dropped` not_found, and that of `timed_out` timeout.
  Outcome outcome;
  Revision stored_at;  // the revision that has put the reply
};

// Thread-safe. No call blocks, and callbacks run under the lock of the Background, exactly once. It
// makes no request while nothing waits, and lasts as long as its waits.
//
// Invariants:
//  1. One poll counts at a time. It covers the keys of all waits, each from where that has come.
//     Only a wait that begins when that poll takes no more is left for the next one.
//  2. A wait ends as `failed` or `dropped` only after the watch has passed the state that shows so.
class Replies : public std::enable_shared_from_this<Replies> {
 public:
  using Ticket = std::uint64_t;
  using Callback = std::function<void(Answer)>;
  // What a wait gives for a large reply. A caller that must bound its memory reads the parts later.
  enum class Large : std::uint8_t { whole, manifest };

  // Make it with std::make_shared. With a group, only that group's dead letter or acknowledgement
  // ends a wait. Without one, a wait ends when no group can reply any more.
  Replies(Client& client, std::string_view topic, std::string_view group = {},
          Large large = Large::whole);

  // Waits for the reply to the message with this number. It outlasts outages. After the timeout,
  // the cluster has another second to tell what became of the request.
  Ticket wait(Revision request, std::optional<Duration> timeout, Callback done);
  // Publishes a request, and waits for its reply. The timeout includes the publish.
  Ticket request(std::string_view value, std::optional<Duration> timeout, Callback done,
                 const std::vector<Guard>& guards = {});
  // Ends a wait with Reason::closed, unless it has ended. The request stays in the topic.
  void cancel(Ticket ticket);

 private:
  struct Wait {
    Revision request;  // 0 while it is being published
    // The request has no reply up to this revision, nor up to seen_through(), except perhaps in
    // history that is pruned.
    Revision begins_after;
    bool has_gap = false;
    std::uint64_t first_poll = 0;  // the serial of the first poll that has covered it, or 0
    std::optional<Clock::time_point> until;
    Clock::time_point check_at;  // not after `until`
    Duration check_pause{};
    std::optional<RequestState> state;  // what the last check has read
    Callback done;
  };
  // What the poll that counts has asked for.
  struct Poll {
    std::uint64_t serial = 0;
    Revision after;
    Revision first;
    Revision last;
    // False once it is answered, and while it asks for the rest of a revision that a page has cut.
    bool takes_more = true;
    bool is_urgent = false;  // A wait is ending, so the node must answer at once.
  };

  Ticket add(std::optional<Duration> timeout, Callback done);
  void begin(Ticket ticket, Revision request);
  void end(Ticket ticket, Answer answer);
  Detached read_large(Ticket ticket, Answer answer, Clock::time_point until);
  void end_through(Revision revision, const Error& error);
  [[nodiscard]] Revision seen_through(const Wait& wait) const;
  void uncover_all();

  Detached watch();
  [[nodiscard]] Poll plan_poll();
  [[nodiscard]] Result<void> accept(const kv::ChangePage& page);
  Async<Result<void>> skip_gap(Revision after, const Error& cause);

  [[nodiscard]] bool can_get_reply(const Wait& wait) const;
  [[nodiscard]] Answer answer_without_reply(Ticket ticket) const;
  void schedule_check(Ticket ticket, Wait& wait, Clock::time_point from);
  [[nodiscard]] std::vector<Ticket> due_checks(Clock::time_point now) const;
  Detached run_timer();
  Detached check(std::vector<Ticket> tickets);

  const std::shared_ptr<Background> background_;
  const AsyncCalls calls_{*background_};
  const std::string topic_;
  const std::string group_;
  const std::string key_prefix_;
  const Large large_;

  CallOptions call_ = CallOptions().tied();
  Ticket last_ticket_ = 0;
  std::map<Ticket, Wait> waits_;
  std::map<Ticket, Callback> reading_;  // former waits, whose large replies are being read
  // These have only waits that have their number.
  std::set<std::pair<Revision, Ticket>> by_request_;
  std::set<std::pair<Clock::time_point, Ticket>> by_deadline_;
  std::set<std::pair<Clock::time_point, Ticket>> by_check_;  // all that are not ending
  std::set<Ticket> ending_;     // Once the watch has passed their `state`, they end with it.
  std::set<Ticket> uncovered_;  // They have no `first_poll`.

  // How far the polls have come, by their serials. A later poll may have begun further back, for a
  // new wait. So the revisions fall, and a wait has come to the first from its `first_poll` on.
  std::map<std::uint64_t, Revision> progress_;
  std::optional<Poll> poll_;
  std::uint64_t polls_ = 0;
  bool is_timer_running_ = false;
  bool is_checking_ = false;
};

}  // namespace paxledger::client
