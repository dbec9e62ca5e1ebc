#include "client/coordination/hold.hpp"

#include <algorithm>

#include "client/coordination/watch.hpp"

namespace paxledger::client {
namespace {

constexpr auto kHoldRetryPause = std::chrono::milliseconds(100);
// Most locks and messages are gone before a watch of their key would pay.
constexpr auto kUnwatchedTime = std::chrono::milliseconds(50);
// How long a caller whose time is up waits for an answer. Even a mere try needs some.
constexpr Duration kAnswerGrace = std::chrono::seconds(1);

}  // namespace

// --- getting it ---------------------------------------------------------------------------------

void Hold::grant(std::uint64_t ttl_ms, const CallOptions& call, Client::Callback done) {
  const auto held = background_->lock();
  if (stage_ != Stage::unused || background_->client() == nullptr)
    return done(Outcome::of(client_was_closed()));
  stage_ = Stage::waiting;
  done_ = std::move(done);
  call_ = call.tied();
  is_sending_ = true;
  const auto granted = [self = shared_from_this(), ttl_ms,
                        sent = background_->lease_now()](const Outcome& outcome) {
    self->is_sending_ = false;
    const auto ids = kv::decode_lease_ids(outcome.ok() ? outcome.value.view() : "");
    if (!ids.empty()) self->claim_.lease = ids.front();
    if (self->stage_ == Stage::ended) return self->release([](const Outcome&) {});
    if (ids.empty()) return self->end("it was not granted", outcome);
    if (self->background_->client() == nullptr)
      return self->end(client_was_closed().message, Outcome::of(client_was_closed()));
    self->keep(sent, ttl_ms);
    self->stage_ = Stage::held;
    self->answer({});
  };
  background_->client()->execute(kv::GrantLease(ttl_ms), call_, background_->locked(granted));
}

void Hold::run(std::unique_ptr<recipes::Recipe> recipe, std::optional<Duration> patience,
               const CallOptions& call, Client::Callback done) {
  const auto held = background_->lock();
  if (stage_ != Stage::unused) return done(Outcome::of(client_was_closed()));
  stage_ = Stage::waiting;
  recipe_ = std::move(recipe);
  if (patience) until_ = background_->now() + *patience;
  call_ = call.tied();
  done_ = std::move(done);
  start_over();
  if (until_) watch_the_time();
}

void Hold::adopt(recipes::Claim claim) {
  claim_ = std::move(claim);
  stage_ = Stage::held;
  shares_lease_ = true;
}

void Hold::watch_adopted() {
  if (!shares_lease_ || stage_ != Stage::held || std::exchange(is_watched_, true)) return;
  call_ = call_.tied();
  watch_own_key(claim_.token);
}

void Hold::start_over() {
  ++round_;
  if (claim_.lease != kNoLease) background_->renewals().revoke(claim_.lease, call_);
  claim_ = {};
  send(recipe_->begin());
}

void Hold::send(const std::string& transaction) {
  if (background_->client() == nullptr) return fail(transaction, Outcome::of(client_was_closed()));
  is_sending_ = claim_.lease == kNoLease;
  background_->client()->commit(
      transaction, call_,
      background_->locked([self = shared_from_this(), round = round_, transaction,
                           sent = background_->lease_now()](const Outcome& outcome) {
        if (self->round_ == round) self->take(transaction, sent, outcome);
      }));
}

void Hold::take(const std::string& transaction, LeaseClock::time_point sent,
                const Outcome& outcome) {
  const bool may_claim = std::exchange(is_sending_, false);
  auto move =
      outcome.ok() ? recipe_->take(outcome.value.view(), outcome.revision) : outcome.error();
  if (may_claim) claim_ = recipe_->claim();
  if (stage_ == Stage::ended) return release([](const Outcome&) {});
  // A caller must hear whether its message was published.
  if (background_->client() == nullptr && recipe_->ttl_ms() != 0) {
    return end(client_was_closed().message, Outcome::of(client_was_closed()));
  }
  if (!outcome.ok()) return fail(transaction, outcome);
  answered_at_ = background_->now();
  if (may_claim && claim_.lease != kNoLease) keep(sent, recipe_->ttl_ms());
  if (move) return proceed(std::move(*move), outcome.revision);
  if (move.error().code == ErrorCode::compare_failed) return start_over();
  end(move.error().message, Outcome::of(move.error()));
}

void Hold::fail(const std::string& transaction, const Outcome& outcome) {
  using enum recipes::Recipe::OnFailure;
  const auto remedy = recipe_->on_failure();
  if (remedy == succeed) return proceed({}, {});
  if (remedy == give_up || !is_retryable(outcome.code))
    return end(outcome.error().message, outcome);
  if (runs_out()) return;
  later(kHoldRetryPause,
        [this, remedy, transaction] { remedy == repeat ? send(transaction) : this->start_over(); });
}

void Hold::keep(LeaseClock::time_point sent, std::uint64_t ttl_ms) {
  const Duration ttl = std::chrono::milliseconds(ttl_ms);
  // A new member of a group waits until it has seen the others renew.
  const Duration longest = claim_.open_key.empty() ? ttl : std::chrono::seconds(1);
  const auto lost = [self = shared_from_this()](const std::string& reason) {
    if (self->stage_ == Stage::waiting) self->claim_.lease = kNoLease;
    if (self->stage_ == Stage::waiting && self->background_->client() != nullptr)
      return self->start_over();
    self->is_revoked_ = true;
    self->end(reason, Outcome::of(client_was_closed()));
  };
  background_->renewals().keep(claim_.lease, {ttl, std::min(ttl / 3, longest), sent, lost});
}

void Hold::proceed(recipes::Move move, Revision revision) {
  if (!move.probed.empty()) {
    auto leases = std::exchange(move.probed, {});
    return probe(std::move(leases), {}, [this, move, revision] { proceed(move, revision); });
  }
  if (move.awaited) {
    return await_change({*move.awaited, kv::PastPlace{revision.next(), {}}},
                        [this, transaction = move.transaction] { send(transaction); });
  }
  if (!move.transaction.empty()) return send(move.transaction);
  if (claim_.lease == kNoLease) return end("it needs no lease", {.revision = claim_.message});
  if (left() == Duration::zero()) return start_over();
  stage_ = Stage::held;
  later(kUnwatchedTime, [this, revision] { watch_own_key(revision); });
  answer({.revision = claim_.open_key.empty() ? claim_.token : claim_.message});
}

// --- waiting ------------------------------------------------------------------------------------

bool Hold::runs_out() {
  if (background_->client() == nullptr) {
    end(client_was_closed().message, Outcome::of(client_was_closed()));
  } else if (stage_ == Stage::waiting && until_ && background_->now() >= *until_) {
    // The caller goes on only when its place in the queue is gone.
    leaving_ = std::exchange(done_, nullptr);
    release([self = shared_from_this()](const Outcome&) {
      if (const auto done = std::exchange(self->leaving_, nullptr))
        done({.code = ErrorCode::not_found});
    });
  }
  return stage_ == Stage::ended;
}

// Requests keep their own deadlines: a late answer names a lease, which is then revoked.
void Hold::watch_the_time() {
  if ((!done_ && !leaving_) || background_->client() == nullptr) return;
  const Duration rest = std::max(*until_, answered_at_) + kAnswerGrace - background_->now();
  if (rest > Duration::zero()) {
    // In short steps, for a timer cannot be cancelled.
    return background_->after(std::min(rest, kAnswerGrace), [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->watch_the_time();
    });
  }
  if (leaving_) return std::exchange(leaving_, nullptr)({.code = ErrorCode::not_found});
  const bool has_begun = recipe_->on_failure() != recipes::Recipe::OnFailure::give_up;
  end("its time was up", has_begun ? Outcome{.code = ErrorCode::not_found}
                                   : Outcome{.code = ErrorCode::timeout,
                                             .message = "no answer from the cluster in time",
                                             .outcome_unknown = true});
}

void Hold::later(Duration pause, Step step) {
  background_->after(pause, [self = shared_from_this(), round = round_, step = std::move(step)] {
    if (self->round_ == round && self->stage_ != Stage::ended) step();
  });
}

void Hold::probe(std::vector<LeaseId> leases, const std::map<LeaseId, ClusterTime>& deadlines,
                 const Step& then) {
  // All deadlines are noted first, so that the waits overlap.
  const bool is_noting = deadlines.size() < leases.size();
  if (leases.empty()) return then();
  if (runs_out()) return;
  const LeaseId id = is_noting ? leases[deadlines.size()] : leases.back();
  const auto take = [self = shared_from_this(), round = round_, leases, deadlines, then, id,
                     is_noting](const Result<kv::LeasePage>& page) {
    if (self->round_ != round || self->stage_ == Stage::ended || self->runs_out()) return;
    if (!page && !is_retryable(page.error().code))
      return self->end(page.error().message, Outcome::of(page.error()));
    auto left = leases;
    auto noted = deadlines;
    const bool exists = page && !page->leases.empty() && page->leases.front().id == id;
    if (page && (!exists || (!is_noting && page->leases.front().deadline != noted.at(id)))) {
      std::erase(left, id);
      noted.erase(id);
    } else if (page) {
      noted[id] = page->leases.front().deadline;
    }
    const bool has_learned = left.size() != leases.size() || noted.size() != deadlines.size();
    self->later(has_learned ? Duration() : kHoldRetryPause,
                [hold = self.get(), left, noted, then] { hold->probe(left, noted, then); });
  };
  background_->client()->leases({id, 1, 0}, call_, background_->locked(take));
}

void Hold::await_change(const kv::ChangeQuery& query, const Step& then) {
  if (runs_out()) return;
  const bool is_limited = stage_ == Stage::waiting && until_;
  const Duration wait =
      is_limited ? std::min<Duration>(poll_wait(background_->host()), *until_ - background_->now())
                 : poll_wait(background_->host());
  const auto take = [self = shared_from_this(), round = round_, query,
                     then](const Result<wire::ChangesReply>& reply) {
    if (self->round_ != round || self->stage_ == Stage::ended) return;
    if (reply && reply->page.changes.empty())
      return self->await_change({query.range, reply->page.next}, then);
    if (reply) return then();
    // A read finds out more.
    if (!self->runs_out()) self->later(kHoldRetryPause, then);
  };
  background_->client()->changes(query, wait, call_, background_->locked(take));
}

// So that the holder hears at once of a revoked lease or a deleted key.
void Hold::watch_own_key(Revision after) {
  const auto look = [this] {
    if (runs_out()) return;
    const std::string guard = kv::TransactionWriter().when(claim_.guard()).encode();
    background_->client()->commit(
        guard, call_, background_->locked([self = shared_from_this()](const Outcome& outcome) {
          if (self->stage_ == Stage::ended || self->runs_out()) return;
          if (outcome.code == ErrorCode::pruned) return self->end("its cluster was replaced", {});
          if (!outcome.ok() || kv::choices_of(outcome.value.view()).empty()) {
            const Revision seen = outcome.ok() ? outcome.revision : self->claim_.token;
            return self->later(kHoldRetryPause,
                               [hold = self.get(), seen] { hold->watch_own_key(seen); });
          }
          self->end("it has expired, or was revoked or deleted", {});
        }));
  };
  await_change({kv::KeyRange::of_key(claim_.key), kv::PastPlace{after.next(), {}}}, look);
}

// --- its end ------------------------------------------------------------------------------------

void Hold::answer(Outcome outcome) {
  if (const auto done = std::exchange(done_, nullptr)) done(std::move(outcome));
}

// `outcome` is for a caller that still waits.
void Hold::end(const std::string& reason, Outcome outcome) {
  if (std::exchange(stage_, Stage::ended) != Stage::ended) {
    ending_ = reason;
    ended();
  }
  if (!shares_lease_ && background_->renewals().keeps(claim_.lease))
    background_->renewals().revoke(claim_.lease, call_);
  answer(std::move(outcome));
  waiters_.wake();
}

void Hold::release(Client::Callback done) {
  const auto held = background_->lock();
  if (released_) {
    done = [earlier = std::exchange(released_, nullptr),
            last = std::move(done)](const Outcome& outcome) {
      earlier(outcome);
      last(outcome);
    };
  }
  if (is_sending_) {
    released_ = std::move(done);
  } else if (claim_.lease == kNoLease || is_revoked_) {
    done({});
  } else {
    background_->renewals().revoke(
        claim_.lease, call_, [self = shared_from_this(), done = std::move(done)](Outcome outcome) {
          self->is_revoked_ |= outcome.ok();
          done(std::move(outcome));
        });
  }
  end("it was released",
      Outcome::of({ErrorCode::shutting_down, "the wait was cancelled", Reason::closed}));
}

void Hold::forget() {
  const auto held = background_->lock();
  if (!shares_lease_) background_->renewals().forget(claim_.lease);
  is_revoked_ = true;
  end("it was acknowledged", {});
}

recipes::Claim Hold::claim() const {
  const auto held = background_->lock();
  return claim_;
}

Duration Hold::left() const {
  const auto held = background_->lock();
  return stage_ == Stage::ended ? Duration() : background_->renewals().left(claim_.lease);
}

std::optional<std::string> Hold::ending() const {
  const auto held = background_->lock();
  if (stage_ == Stage::ended) return ending_;
  // After a pause of the process, the timer may not have run yet.
  if (stage_ == Stage::held && left() == Duration::zero()) return std::string(kNotRenewed);
  return std::nullopt;
}

void Hold::when_ended(std::function<void()> waiter) {
  const auto held = background_->lock();
  watch_adopted();
  ending() ? waiter() : waiters_.add(std::move(waiter));
}

}  // namespace paxledger::client
