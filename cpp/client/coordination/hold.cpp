#include "client/coordination/hold.hpp"

#include <algorithm>

#include "client/coordination/locks.hpp"
#include "client/coordination/watch.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kHoldRetryPause = std::chrono::milliseconds(100);
// Most locks and messages are gone before a watch of their key would pay.
constexpr Duration kUnwatchedTime = std::chrono::milliseconds(50);
// After `max_wait`, the cluster still has this long for an answer. Even a `max_wait` of 0 needs
// one.
constexpr Duration kAnswerGrace = std::chrono::seconds(1);

using OnFailure = recipes::Recipe::OnFailure;

Result<recipes::Move> pass_to_recipe(recipes::Recipe& recipe, const Outcome& outcome) {
  if (!outcome.ok()) return outcome.error();
  return recipe.take(outcome.value.view(), outcome.revision);
}

}  // namespace

// --- getting it ---------------------------------------------------------------------------------

void Hold::grant(std::uint64_t ttl_ms, const CallOptions& call, Client::Callback done) {
  const auto held = background_->lock();
  if (stage_ != Stage::unused || background_->client() == nullptr) {
    return done(Outcome::of(client_was_closed()));
  }
  stage_ = Stage::waiting;
  caller_ = std::move(done);
  call_ = call.tied();
  request_lease(ttl_ms);
}

Detached Hold::request_lease(std::uint64_t ttl_ms) {
  const auto self = shared_from_this();
  const kv::Operation command = kv::GrantLease(ttl_ms);
  const LeaseClock::time_point sent = background_->lease_now();
  lease_state_ = LeaseState::requested;
  const Outcome outcome = co_await calls_.execute(command, call_);
  const auto ids = kv::decode_lease_ids(outcome.ok() ? outcome.value.view() : "");
  set_claim({.lease = ids.empty() ? kNoLease : ids.front()});

  if (stage_ == Stage::ended) co_return release(ignore_outcome);  // Invariant 1.
  if (claim_.lease == kNoLease) co_return end("it was not granted", outcome);
  if (background_->client() == nullptr) co_return end_with(client_was_closed());
  keep_renewing(sent, ttl_ms);
  stage_ = Stage::held;
  answer_caller({});
}

void Hold::run(std::unique_ptr<recipes::Recipe> recipe, std::optional<Duration> max_wait,
               const CallOptions& call, Client::Callback done) {
  const auto held = background_->lock();
  if (stage_ != Stage::unused) return done(Outcome::of(client_was_closed()));
  stage_ = Stage::waiting;
  recipe_ = std::move(recipe);
  if (max_wait) wait_until_ = background_->now() + *max_wait;
  call_ = call.tied();
  caller_ = std::move(done);
  start_round();
  if (wait_until_) enforce_max_wait();
}

void Hold::adopt(LeaseId lease) {
  claim_.lease = lease;
  stage_ = Stage::held;
  lease_state_ = LeaseState::shared;
  check_invariants();
}

void Hold::watch_adopted() {
  if (!shares_lease() || stage_ != Stage::held || watches_adopted_key_) return;
  watches_adopted_key_ = true;
  call_ = call_.tied();
  watch_own_key(claim().token, Duration::zero());
}

// Gives up what the last round has claimed, and restarts the recipe.
void Hold::start_round() {
  ++round_;
  if (claim_.lease != kNoLease) background_->renewals().revoke(claim_.lease, call_);
  set_claim({});
  check_invariants();
  follow_recipe(round_);
}

Detached Hold::follow_recipe(Round round) {
  const auto self = shared_from_this();
  std::string transaction = recipe_->begin();
  Revision revision;
  while (!transaction.empty()) {
    std::optional<NextMove> next = co_await commit_with_retry(round, transaction);
    if (!next) co_return;
    revision = next->revision;
    recipes::Move& move = next->move;
    if (move.awaited) {
      co_await await_change(round, *move.awaited, revision);
      if (!is_current(round)) co_return;
    }
    transaction = std::move(move.transaction);
  }

  // The answer may have taken longer than the lease lasts.
  if (left() == Duration::zero()) co_return start_round();
  stage_ = Stage::held;
  watch_own_key(revision, kUnwatchedTime);
  answer_caller({.revision = claim_.token});
}

Async<std::optional<Hold::NextMove>> Hold::commit_with_retry(Round round,
                                                             const std::string& transaction) {
  for (;;) {
    const bool may_claim = claim_.lease == kNoLease;
    if (may_claim) lease_state_ = LeaseState::requested;
    const LeaseClock::time_point sent = background_->lease_now();
    const Outcome outcome = co_await calls_.commit(transaction, call_);
    if (round != round_) co_return std::nullopt;

    // Even after a release, the recipe must read the answer: it may name a lease (invariant 1).
    Result<recipes::Move> move = pass_to_recipe(*recipe_, outcome);
    if (may_claim) set_claim(recipe_->claim());
    if (stage_ == Stage::ended) {
      release(ignore_outcome);
      co_return std::nullopt;
    }
    if (background_->client() == nullptr) {
      end_with(client_was_closed());
      co_return std::nullopt;
    }
    if (outcome.ok()) {
      answered_at_ = background_->now();
      if (may_claim && claim_.lease != kNoLease) keep_renewing(sent, recipe_->ttl_ms());
      co_return accept_move(std::move(move), outcome.revision);
    }

    const OnFailure remedy = recipe_->on_failure();
    if (remedy == OnFailure::give_up || !is_retryable(outcome.code)) {
      end(outcome.error().message, outcome);
      co_return std::nullopt;
    }
    if (end_if_closed_or_late()) co_return std::nullopt;
    co_await calls_.sleep(kHoldRetryPause);
    if (!is_current(round)) co_return std::nullopt;
    if (remedy == OnFailure::start_over) {
      start_round();
      co_return std::nullopt;
    }
  }
}

std::optional<Hold::NextMove> Hold::accept_move(Result<recipes::Move> move, Revision revision) {
  if (move) return NextMove{std::move(*move), revision};
  if (move.error().code == ErrorCode::compare_failed) {
    start_round();
  } else {
    end_with(move.error());
  }
  return std::nullopt;
}

void Hold::set_claim(recipes::Claim claim) {
  claim_ = std::move(claim);
  lease_state_ = claim_.lease == kNoLease ? LeaseState::none : LeaseState::own;
}

// `sent` is the time of the request that granted the lease.
void Hold::keep_renewing(LeaseClock::time_point sent, std::uint64_t ttl_ms) {
  const Duration ttl = std::chrono::milliseconds(ttl_ms);
  const auto lost = [self = shared_from_this()](const std::string& reason) {
    self->on_lease_lost(reason);
  };
  background_->renewals().keep(claim_.lease, {ttl, ttl / 3, sent, lost});
}

// If the cluster may still have the lease, Renewals revokes it.
void Hold::on_lease_lost(const std::string& reason) {
  lease_state_ = LeaseState::gone;
  if (stage_ == Stage::waiting) {
    claim_.lease = kNoLease;
    if (background_->client() != nullptr) return start_round();
  }
  end(reason, Outcome::of(client_was_closed()));
}

// --- waiting ------------------------------------------------------------------------------------

// Waits until the range may have changed. After a failed poll it returns too, because the read
// that follows finds out more.
Async<void> Hold::await_change(Round round, const kv::KeyRange& range, Revision after) {
  kv::ChangeQuery query{range, kv::PastPlace{after.next(), {}}};
  while (!end_if_closed_or_late()) {
    Duration wait = poll_wait(host());
    if (stage_ == Stage::waiting && wait_until_) {
      wait = std::min<Duration>(wait, *wait_until_ - background_->now());
    }
    const Result<wire::ChangesReply> reply = co_await calls_.changes(query, wait, call_);
    if (!is_current(round)) co_return;
    if (!reply) {
      if (!end_if_closed_or_late()) co_await calls_.sleep(kHoldRetryPause);
      co_return;
    }
    if (!reply->page.changes.empty()) co_return;
    query.from = reply->page.next;
  }
}

// Ends the hold as soon as its key is gone, which the renewals would notice late or never.
Detached Hold::watch_own_key(Revision after, Duration delay) {
  const auto self = shared_from_this();
  if (delay > Duration::zero()) co_await calls_.sleep(delay);
  while (stage_ == Stage::held) {
    const recipes::Claim own = claim();
    const kv::KeyRange key = kv::KeyRange::of_key(own.key);
    co_await await_change(round_, key, after);
    if (stage_ == Stage::ended || end_if_closed_or_late()) co_return;

    const std::string guard = kv::TransactionWriter().when(own.guard()).encode();
    const Outcome outcome = co_await calls_.commit(guard, call_);
    if (stage_ == Stage::ended || end_if_closed_or_late()) co_return;
    if (outcome.code == ErrorCode::pruned) co_return end("its cluster was replaced", {});
    const bool is_gone = outcome.ok() && !kv::choices_of(outcome.value.view()).empty();
    if (is_gone) co_return end("it has expired, or was revoked or deleted", {});
    after = outcome.ok() ? outcome.revision : own.token;
    co_await calls_.sleep(kHoldRetryPause);
  }
}

bool Hold::end_if_closed_or_late() {
  if (background_->client() == nullptr) {
    end_with(client_was_closed());
  } else if (stage_ == Stage::waiting && wait_until_ && background_->now() >= *wait_until_) {
    // The caller gets its answer only when its place in the queue is gone.
    late_caller_ = std::exchange(caller_, nullptr);
    release([self = shared_from_this()](const Outcome&) {
      const auto done = std::exchange(self->late_caller_, nullptr);
      if (done) done({.code = ErrorCode::not_found});
    });
  }
  return stage_ == Stage::ended;
}

// Answers the caller soon after `max_wait`, even if the cluster is silent. Requests keep their own
// deadlines: a late answer may name a lease, which is then revoked.
void Hold::enforce_max_wait() {
  if ((!caller_ && !late_caller_) || background_->client() == nullptr) return;
  const Clock::time_point set_up_at = background_->client()->counters().set_up_at;
  const Duration rest =
      std::max({*wait_until_, answered_at_, set_up_at}) + kAnswerGrace - background_->now();
  if (rest > Duration::zero()) {
    // A timer cannot be cancelled, so it is short, and does not keep the hold alive.
    return background_->after(std::min(rest, kAnswerGrace), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->enforce_max_wait();
    });
  }
  if (late_caller_) return std::exchange(late_caller_, nullptr)({.code = ErrorCode::not_found});
  const bool has_reached_cluster = recipe_->on_failure() != OnFailure::give_up;
  if (has_reached_cluster) return end("its time was up", {.code = ErrorCode::not_found});
  end("its time was up", {.code = ErrorCode::timeout,
                          .message = "no answer from the cluster in time",
                          .outcome_unknown = true});
}

// --- its end ------------------------------------------------------------------------------------

void Hold::answer_caller(Outcome outcome) {
  const auto done = std::exchange(caller_, nullptr);
  check_invariants();
  if (done) done(std::move(outcome));
}

void Hold::end(std::string_view reason, Outcome outcome) {
  if (stage_ != Stage::ended) {
    stage_ = Stage::ended;
    ending_ = reason;
    on_ended();
  }
  if (!shares_lease() && background_->renewals().keeps(claim_.lease)) {
    background_->renewals().revoke(claim_.lease, call_);
  }
  answer_caller(std::move(outcome));
  end_waiters_.wake();
}

void Hold::release(Client::Callback done) {
  const auto held = background_->lock();
  if (pending_release_) {
    done = [earlier = std::exchange(pending_release_, nullptr),
            last = std::move(done)](const Outcome& outcome) {
      earlier(outcome);
      last(outcome);
    };
  }
  if (lease_state_ == LeaseState::requested) {
    pending_release_ = std::move(done);
  } else if (lease_state_ == LeaseState::own) {
    background_->renewals().revoke(
        claim_.lease, call_, [self = shared_from_this(), done = std::move(done)](Outcome outcome) {
          if (outcome.ok()) self->lease_state_ = LeaseState::gone;
          done(std::move(outcome));
        });
  } else {
    done({});
  }
  end("it was released",
      Outcome::of({ErrorCode::shutting_down, "the wait was cancelled", Reason::closed}));
}

void Hold::forget() {
  const auto held = background_->lock();
  invariant(shares_lease(), "only an adopted key is forgotten");
  end("it was acknowledged", {});
}

recipes::Claim Hold::claim() const {
  const auto held = background_->lock();
  return claim_;
}

Guard Hold::guard() const {
  return guard_of(claim());
}

LeaseId Hold::lease() const {
  const auto held = background_->lock();
  return claim_.lease;
}

Duration Hold::left() const {
  const auto held = background_->lock();
  return stage_ == Stage::ended ? Duration() : background_->renewals().left(claim_.lease);
}

std::optional<std::string> Hold::ending() const {
  const auto held = background_->lock();
  if (stage_ == Stage::ended) return ending_;
  // After a pause of the process, the timer may not have run yet.
  if (stage_ == Stage::held && left() == Duration::zero() && !is_in_doubt())
    return std::string(kNotRenewed);
  return std::nullopt;
}

bool Hold::is_in_doubt() const {
  const auto held = background_->lock();
  return stage_ == Stage::held && background_->renewals().is_in_doubt(claim_.lease);
}

void Hold::when_ended(std::function<void()> waiter) {
  const auto held = background_->lock();
  watch_adopted();
  if (ending()) return waiter();
  end_waiters_.add(std::move(waiter));
}

void Hold::check_invariants() const {
  const bool has_lease = lease_state_ == LeaseState::own || shares_lease();
  invariant(lease_state_ == LeaseState::gone || has_lease == (claim_.lease != kNoLease),
            "the claim of a hold names its lease");
  invariant(stage_ != Stage::held || has_lease, "what is held has a lease");
  invariant(!caller_ || stage_ == Stage::waiting,
            "the caller of a hold is answered when the wait ends");
  invariant(!pending_release_ || lease_state_ == LeaseState::requested,
            "a release waits only for a request that may grant a lease");
}

}  // namespace paxledger::client
