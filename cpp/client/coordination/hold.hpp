// Something that a client has for as long as it renews a lease: the lease itself, a lock, or a
// message.
//
// Getting it. grant() asks for a plain lease. run() follows a recipe (core/recipes/recipe.hpp),
// which says which transaction to send and what to wait for. A client that waits for a lock already
// has a lease, for its place in the queue. If it loses that, the recipe starts over in a new
// *round*. Requests cannot be withdrawn, so each coroutine checks after a wait that its round still
// counts.
//
// Keeping it. Renewals (client/transport/renewals.hpp) renews the lease at whichever node answers,
// so a broken connection alone ends nothing.
//
// Losing it. If no renewal is confirmed for nine tenths of the time to live, the hold ends. That is
// before the cluster can give it to another client. The hold also watches its key, to hear at once
// of a revoked lease. A paused process notices neither, so writes need a guard (locks.hpp).
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/keys/writes.hpp"
#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"
#include "core/recipes/recipe.hpp"

namespace paxledger::client {

// The callback of a request whose outcome nobody needs.
inline void ignore_outcome(const Outcome& /*outcome*/) {}

// Thread-safe: all of its code runs under the lock of the Background. Call grant() or run() once.
// From then on it lasts until it is released or lost, or its client closes, whether or not anybody
// keeps this object.
//
// Invariants:
//  1. Once release() was called, no lease of it is renewed, and each is revoked as soon as its id
//     is known.
//  2. While it is held, it has a lease.
//  3. The caller of grant() or run() gets exactly one answer.
class Hold : public std::enable_shared_from_this<Hold> {
 public:
  explicit Hold(Client& client) : background_(client.background()) {}
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;
  virtual ~Hold() = default;

  void grant(std::uint64_t ttl_ms, const CallOptions& call, Client::Callback done);
  // `call` applies to each request. The code is not_found if it would have to wait for others for
  // longer than `max_wait`. From then on the cluster has a second for each answer; if it never gave
  // one, the code is timeout. The revision is Claim::token.
  void run(std::unique_ptr<recipes::Recipe> recipe, std::optional<Duration> max_wait,
           const CallOptions& call, Client::Callback done);

  // Ends the hold, or the wait for it, and revokes the lease. If no node answers, `done` gets the
  // error, and the client keeps trying in the background. It may be called again.
  virtual void release(Client::Callback done);
  // Returns whether release() has anything to do.
  [[nodiscard]] virtual bool needs_release() const { return true; }
  // Ends an adopted hold without a request, because a command of the caller has settled it.
  void forget();

  [[nodiscard]] Host& host() const { return background_->host(); }
  [[nodiscard]] virtual recipes::Claim claim() const;
  // Returns a guard that lets a write pass only while the lock or the message is held.
  [[nodiscard]] virtual Guard guard() const;
  // Returns the lease of the claim, without making its key.
  [[nodiscard]] LeaseId lease() const;
  // Returns how long it is certain to last, unless somebody revokes it; zero once it has ended.
  [[nodiscard]] Duration left() const;
  // Returns why it has ended, or nothing while it is held, in doubt or waited for.
  [[nodiscard]] std::optional<std::string> ending() const;
  // Returns whether only the cluster can tell if it is still held; left() is zero meanwhile. This
  // happens to the messages of a member that keeps them in an outage (holdings.hpp).
  [[nodiscard]] bool is_in_doubt() const;
  // Calls `waiter` when it has ended, or earlier. So the waiter must check ending().
  void when_ended(std::function<void()> waiter);

 protected:
  // The stage only moves forward.
  enum class Stage : std::uint8_t { unused, waiting, held, ended };

  // Replaces run() for a key that already exists, under a lease that somebody else renews and ends.
  // The subclass overrides claim(), which must name that key.
  void adopt(LeaseId lease);
  // From now on, the hold ends if the adopted key is deleted.
  void watch_adopted();
  [[nodiscard]] bool shares_lease() const { return lease_state_ == LeaseState::shared; }
  // A caller that still waits gets `outcome`.
  void end(std::string_view reason, Outcome outcome);
  virtual void on_ended() {}

  const std::shared_ptr<Background> background_;
  Stage stage_ = Stage::unused;
  recipes::Claim claim_;

 private:
  enum class LeaseState : std::uint8_t {
    none,
    requested,  // A request that may grant one is under way. A release must wait for the answer.
    own,        // The hold must revoke the lease.
    gone,       // The lease is revoked or lost, so a release has nothing to do.
    shared,     // See adopt().
  };
  using Round = std::uint64_t;
  // What the recipe wants next, after a transaction that saw `revision`.
  struct NextMove {
    recipes::Move move;
    Revision revision;
  };

  Detached request_lease(std::uint64_t ttl_ms);
  void start_round();
  Detached follow_recipe(Round round);
  // Both give nothing if the round is over.
  Async<std::optional<NextMove>> commit_with_retry(Round round, const std::string& transaction);
  [[nodiscard]] std::optional<NextMove> accept_move(Result<recipes::Move> move, Revision revision);
  void set_claim(recipes::Claim claim);
  void keep_renewing(LeaseClock::time_point sent, std::uint64_t ttl_ms);
  void on_lease_lost(const std::string& reason);

  // It also returns if the round is over, so check is_current() afterwards.
  Async<void> await_change(Round round, const kv::KeyRange& range, Revision after);
  Detached watch_own_key(Revision after, Duration delay);
  [[nodiscard]] bool is_current(Round round) const {
    return round == round_ && stage_ != Stage::ended;
  }

  // Ends the hold if the client has closed or `max_wait` has passed. Returns whether it has ended.
  [[nodiscard]] bool end_if_closed_or_late();
  void enforce_max_wait();
  void end_with(const Error& error) { end(error.message, Outcome::of(error)); }
  void answer_caller(Outcome outcome);
  void check_invariants() const;

  const AsyncCalls calls_{*background_};
  std::unique_ptr<recipes::Recipe> recipe_;
  CallOptions call_;
  Round round_ = 0;
  LeaseState lease_state_ = LeaseState::none;
  bool watches_adopted_key_ = false;
  std::optional<Clock::time_point> wait_until_;
  Clock::time_point answered_at_;  // The last transaction succeeded at this time.
  std::string ending_;

  Client::Callback caller_;           // the waiting caller of grant() or run()
  Client::Callback late_caller_;      // a caller past its `max_wait`, waiting for the release
  Client::Callback pending_release_;  // a release that waits for LeaseState::requested to end
  Waiters end_waiters_;
};

}  // namespace paxledger::client
