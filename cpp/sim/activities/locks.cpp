// Leases and a lock, which the client renews in the background. The rules:
//  - lease: while Hold::left() is above zero, the cluster has the lease and its key, and would keep
//    them for that long without another renewal. After the faults, renewals keep a lease beyond its
//    time to live.
//  - lock: a holder is the first in the queue of the lock, also when its guarded write is applied.
#include "client/coordination/locks.hpp"

#include <algorithm>

#include "sim/activities/activities.hpp"

namespace paxledger::sim {
namespace {

constexpr std::string_view kLockName = "work/app/mutex";

// Clocks that differ by more than a tenth are beyond what the client promises.
bool is_certain(const Program& program, const client::Hold& hold) {
  return hold.left() > Duration::zero() && program.world().coordination().fastest_ppm() <= 100'000;
}

void check_claim(Program& program, const client::Hold& hold) {
  if (!is_certain(program, hold)) return;
  const recipes::Claim claim = hold.claim();
  const std::string subject = "lease: " + std::to_string(claim.lease.value());
  const auto lease = program.model().leases().find(claim.lease.value());
  if (lease == program.model().leases().end()) {
    return program.report(subject + " has ended, but its holder is certain of it");
  }
  if (!claim.key.empty() && !program.model().state().contains(claim.key)) {
    program.report(subject + " has lost " + claim.key + ", but its holder is certain of it");
  }
  const Instant renewed = program.world().coordination().renewed_at(claim.lease);
  if (program.world().now() + hold.left() >
      renewed + std::chrono::microseconds(lease->second.ttl_us)) {
    program.report(subject + " may expire before its holder gives it up");
  }
}

bool is_first_in_queue(const Model::State& state, const std::string& key) {
  const auto first = state.lower_bound(std::string(kLockName) + "#lock/");
  return first != state.end() && first->first == key;
}

// Writes even if the lock may be lost, as a program does that was paused after its last look.
Async<void> write_under_guard(Program& program, const client::Hold& hold) {
  const recipes::Claim claim = hold.claim();
  const auto write = [&](const auto& done) {
    client::write_key(program.client(), {kv::Step::Kind::put, {"work/app/guarded"}, claim.key},
                      std::nullopt, {.guards = {client::guard_of(claim)}}, {},
                      [done](const client::ReceiptOutcome& end) { done(end.put); });
  };
  const client::Outcome outcome = co_await program.call(write);
  if (!program.record("guarded write", outcome)) co_return;
  if (!is_first_in_queue(program.model().state_at(outcome.revision.value()), claim.key)) {
    program.report("lock: " + claim.key + " has written without holding the lock");
  }
}

Async<void> release_hold(Program& program, client::Hold& hold) {
  const auto release = [&](const auto& done) { hold.release(done); };
  const client::Outcome outcome = co_await program.call(release);
  program.record("release", outcome);
}

}  // namespace

Async<void> keep_holding(Program& program, const client::Hold& hold, std::uint64_t ms) {
  const Instant until = program.world().now() + std::chrono::milliseconds(ms);
  check_claim(program, hold);
  while (program.world().now() < until) {
    co_await program.sleep(20);
    check_claim(program, hold);
  }
}

Async<void> hold_the_lock(Program& program) {
  Prng& prng = program.prng();
  const std::uint64_t ttl_ms = prng.between(150, 700);
  std::optional<Duration> max_wait;
  if (prng.chance(1, 2)) max_wait = std::chrono::milliseconds(prng.below(400));
  const auto hold = std::make_shared<client::Hold>(program.client());
  const auto acquire = [&](const auto& done) {
    client::acquire(*hold, kLockName, std::nullopt, ttl_ms, max_wait, done);
  };
  if (prng.chance(1, 8)) {
    // The program changes its mind while it waits.
    acquire([](const client::Outcome&) {});
    co_await program.sleep(30);
    co_await release_hold(program, *hold);
    co_return;
  }

  const client::Outcome outcome = co_await program.call(acquire);
  if (!program.record("lock", outcome)) co_return;
  check_claim(program, *hold);
  if (is_certain(program, *hold) &&
      !is_first_in_queue(program.model().state(), hold->claim().key)) {
    program.report("lock: " + hold->claim().key +
                   " has got the lock, although another is before it");
  }
  const std::uint64_t held_ms = program.is_finishing() ? 0 : prng.below(2 * ttl_ms);
  co_await keep_holding(program, *hold, held_ms);
  co_await write_under_guard(program, *hold);
  co_await release_hold(program, *hold);
}

Async<void> outlive_a_lease(Program& program) {
  std::uint64_t ttl_ms = 150;
  for (bool has_lasted = false; !has_lasted;) {
    co_await program.think();
    const auto hold = std::make_shared<client::Hold>(program.client());
    const auto grant = [&](const auto& done) { hold->grant(ttl_ms, {}, done); };
    const client::Outcome outcome = co_await program.call(grant);
    if (outcome.reason == Reason::data_limit) co_return;
    if (!program.record("lease", outcome)) continue;
    co_await keep_holding(program, *hold, ttl_ms);
    has_lasted = !hold->ending();
    co_await release_hold(program, *hold);
    if (has_lasted || !has_tiny_window(program)) continue;
    program.count_excuse(Excuse::tiny_window);
    ttl_ms = std::min(2 * ttl_ms, kLongLeaseMs);
  }
}

}  // namespace paxledger::sim
