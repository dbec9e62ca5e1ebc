#include "client/transport/renewals.hpp"

#include <algorithm>

#include "client/transport/background.hpp"

namespace paxledger::client {
namespace {

constexpr Duration kRevokePause = std::chrono::milliseconds(200);
// Timers stand still while the machine is suspended, so this is how late they are afterwards.
constexpr Duration kLeaseSleepMax = std::chrono::milliseconds(250);

}  // namespace

void Renewals::keep(LeaseId id, Kept kept) {
  invariant(background_->client() != nullptr, "only an open client renews leases");
  // Renewals also keep the session open, which close() needs in order to revoke the lease.
  kept.interval =
      std::min<Duration>(kept.interval, background_->client()->options().session_ttl / 4);
  State& state = leases_[id] = {std::move(kept)};
  schedule(id, state, state.sent + state.interval);
  arm();
}

void Renewals::forget(LeaseId id) {
  if (const auto lease = leases_.extract(id)) by_time_.erase({lease.mapped().at, id});
}

void Renewals::revoke(LeaseId id, const CallOptions& call, Client::Callback done) {
  forget(id);
  if (!done) done = [](const Outcome&) {};
  if (background_->client() == nullptr) {
    if (!overdue_.contains(id)) return done({});
    return done(
        {.code = ErrorCode::shutting_down,
         .message = "the client was closed before a node confirmed it; the lease will expire"});
  }
  revoking_.insert(id);
  background_->client()->execute(
      kv::RevokeLease(id), call,
      background_->locked([this, id, call, done = std::move(done)](Outcome outcome) {
        revoked(id, call, outcome.code);
        const bool is_gone =
            outcome.code == ErrorCode::not_found || outcome.code == ErrorCode::pruned;
        outcome.count = outcome.ok() ? 1 : 0;  // leases that this request has ended
        done(is_gone ? Outcome() : std::move(outcome));
      }));
}

void Renewals::revoked(LeaseId id, const CallOptions& call, ErrorCode code) {
  if (!is_retryable(code)) {
    revoking_.erase(id);
    overdue_.erase(id);
  } else if (revoking_.contains(id)) {
    overdue_[id] = {.tie = call.tie};
    if (!std::exchange(is_retrying_, true)) revoke_again(kRevokePause);
  }
}

// Retries one revocation at a time, so that an outage does not fill the client with them.
void Renewals::revoke_again(Duration pause) {
  if (background_->client() == nullptr) return;
  background_->after(pause, [this] {
    is_retrying_ = !overdue_.empty();
    if (!is_retrying_) return;
    const auto [id, call] = *overdue_.begin();
    revoke(id, call, [this](const Outcome& outcome) {
      revoke_again(outcome.ok() ? Duration() : kRevokePause);
    });
  });
}

Duration Renewals::left(LeaseId id) const {
  const auto lease = leases_.find(id);
  if (lease == leases_.end()) return {};
  return std::max<Duration>(lease->second.end() - background_->lease_now(), Duration::zero());
}

bool Renewals::is_in_doubt(LeaseId id) const {
  const auto lease = leases_.find(id);
  return lease != leases_.end() && lease->second.outlasts_outage &&
         background_->lease_now() >= lease->second.end();
}

std::vector<LeaseId> Renewals::close() {
  std::vector<LeaseId> ids(revoking_.begin(), revoking_.end());
  while (!leases_.empty()) {
    ids.push_back(leases_.begin()->first);
    lose(ids.back(), client_was_closed().message);
  }
  return ids;
}

void Renewals::check_invariants() const {
  invariant(by_time_.size() == leases_.size(), "each lease is in the timetable once");
  for (const auto& [id, state] : leases_) {
    invariant(by_time_.contains({state.at, id}), "each lease is in the timetable at its time");
    invariant(state.at <= state.lost_at(), "a lease is looked at before it counts as lost");
    invariant(!armed_.empty() && *armed_.begin() <= state.at, "a timer is set for each lease");
  }
}

void Renewals::lose(LeaseId id, const std::string& reason) {
  const auto lost = std::move(leases_.at(id).lost);
  forget(id);
  lost(reason);
}

void Renewals::schedule(LeaseId id, State& state, LeaseClock::time_point at) {
  by_time_.erase({state.at, id});
  state.at = std::min(at, state.lost_at());
  by_time_.emplace(state.at, id);
}

void Renewals::arm() {
  if (by_time_.empty()) return;
  // All clients look at the clock at the same moments, so that their process wakes up only once.
  const LeaseClock::time_point now = background_->lease_now();
  const auto next_look = now - now.time_since_epoch() % kLeaseSleepMax + kLeaseSleepMax;
  const LeaseClock::time_point at = std::min(by_time_.begin()->first, next_look);
  if (!armed_.empty() && *armed_.begin() <= at) return;
  armed_.insert(at);
  background_->after(at - now, [this, at] {
    armed_.erase(at);
    tick();
  });
}

void Renewals::tick() {
  const LeaseClock::time_point now = background_->lease_now();
  std::vector<LeaseId> due;
  while (!by_time_.empty()) {
    const auto [at, id] = *by_time_.begin();
    State& state = leases_.at(id);
    if (now >= state.lost_at()) {
      lose(id, std::string(kNotRenewed));
      revoke(id, {});  // the cluster may still have it, and others may wait for it
      continue;
    }
    // Some come early, so that leases of about the same age share a command.
    if (state.is_renewing || at - state.interval / 4 > now) break;
    state.is_renewing = true;
    schedule(id, state, state.lost_at());
    due.push_back(id);
    if (due.size() == kv::kLeasesPerCommandMax) renew(std::exchange(due, {}), now);
  }
  if (!due.empty()) renew(std::move(due), now);
  arm();
}

void Renewals::renew(std::vector<LeaseId> ids, LeaseClock::time_point now) {
  // With a short deadline, the client tries the next node sooner.
  Duration deadline = background_->client()->options().deadline;
  for (const LeaseId id : ids) {
    if (const Duration rest = left(id); rest > Duration::zero())
      deadline = std::min(deadline, rest);
    if (is_in_doubt(id)) deadline = std::min(deadline, leases_.at(id).ttl);
  }
  const std::string encoded = kv::encode_lease_ids(ids);
  background_->client()->execute(
      kv::RenewLeases(encoded), {deadline},
      background_->locked([this, ids = std::move(ids), now](const Outcome& outcome) {
        renewed(ids, now, outcome);
      }));
}

void Renewals::renewed(const std::vector<LeaseId>& ids, LeaseClock::time_point sent,
                       const Outcome& outcome) {
  constexpr auto kRetryPause = std::chrono::milliseconds(20);
  const LeaseClock::time_point now = background_->lease_now();
  // The result lists the leases that the cluster does not have.
  for (const LeaseId id : kv::decode_lease_ids(outcome.ok() ? outcome.value.view() : "")) {
    if (leases_.contains(id)) lose(id, "it has expired, or was revoked");
  }
  const bool is_outage = is_retryable(outcome.code) || outcome.code == ErrorCode::session_expired;
  for (const LeaseId id : ids) {
    const auto lease = leases_.find(id);
    // The holder may have seen left() return zero, so a late answer must not revive the lease.
    if (lease == leases_.end() || now >= lease->second.lost_at()) continue;
    State& state = lease->second;
    state.is_renewing = false;
    if (outcome.ok()) {
      state.sent = sent;
      schedule(id, state, sent + state.interval);
    } else if (!is_outage && is_in_doubt(id)) {
      lose(id, outcome.error().message);
    } else {
      schedule(id, state, now + kRetryPause + state.interval / 4);
    }
  }
  arm();
}

}  // namespace paxledger::client
