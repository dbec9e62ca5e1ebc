#include "client/coordination/locks.hpp"

#include "client/coordination/overview.hpp"
#include "client/keys/scan.hpp"
#include "client/transport/request.hpp"
#include "core/recipes/lock.hpp"

namespace paxledger::client {

void acquire(Hold& hold, std::string_view name, std::optional<std::string_view> value,
             std::uint64_t ttl_ms, std::optional<Duration> max_wait, Client::Callback done) {
  if (const auto fits = check_sizes(name, value.value_or("")); !fits) {
    return done(Outcome::of(fits.error()));
  }
  std::string shown = value ? std::string(*value) : own_name(hold.host());
  hold.run(std::make_unique<recipes::LockWaiter>(std::string(name), std::move(shown), ttl_ms),
           max_wait, {}, std::move(done));
}

void release_held(Hold& hold, const Client::Callback& done) {
  const recipes::Claim claim = hold.claim();
  const std::string what = claim.key.empty()
                               ? "the lease " + std::to_string(claim.lease.value())
                               : "the lock " + in_quotes(claim.key.substr(0, claim.key.find('#')));
  hold.release([what, ending = hold.ending(), done](Outcome outcome) {
    // The count is 0 if the cluster had no lease left to revoke.
    const bool was_gone = outcome.ok() && outcome.count == 0;
    if (!ending && !was_gone) return done(std::move(outcome));
    const std::string message =
        what + " was lost before its release: " + ending.value_or("its lease has ended");
    done(Outcome::of({ErrorCode::compare_failed, message, Reason::lock_lost}));
  });
}

void read_leader(Client& client, std::string_view name, const CallOptions& call,
                 const Client::Callback& done) {
  scan(client, {.limit = 1, .bounds = recipes::lock_queue(name)}, call,
       [done](Result<Scanned> queue) {
         if (!queue) return done(Outcome::of(queue.error()));
         const auto page = queue->pages->pop();
         if (!page) return done(Outcome::of(page.error()));
         done(outcome_of(page->items, queue->height));
       });
}

WatchQuery leaders_of(std::string_view name) {
  // The filter keeps a copy of the lock's queue, and reports its first key whenever that changes.
  auto filter = [queue = std::map<std::string, Change>(),
                 last_reported = std::string("nothing yet")](Changes& changes) mutable {
    for (const Change& change : std::exchange(changes, {})) {
      const std::string key(change.entry.key);
      if (change.deleted) {
        queue.erase(key);
      } else {
        queue[key] = change;
      }
    }
    const Change first = queue.empty() ? Change{{.deleted = true}} : queue.begin()->second;
    if (std::exchange(last_reported, first.entry.key) != first.entry.key) changes = {first};
  };
  return {.range = recipes::lock_queue(name), .initial = true, .filter = std::move(filter)};
}

Guard guard_of(const recipes::Claim& claim) {
  const std::string name = in_quotes(claim.key.substr(0, claim.key.find('#')));
  const std::string lost =
      claim.message == Revision(0)
          ? "the lock " + name + " is lost"
          : "the message of " + name +
                " is no longer this member's: it was acknowledged, it expired, or it was released, "
                "as when its subscription is closed or dropped";
  Error error{ErrorCode::compare_failed, lost + "; nothing was written", Reason::lock_lost};
  Guard guard{claim.key, claim.token, claim.lease, std::move(error)};
  if (claim.message == Revision(0)) return guard;

  // A message that fails leaves its range for one of these keys, and the holder may stay.
  const kv::GroupKeys group = kv::GroupKeys::of(claim.key);
  if (!claim.key.starts_with(group.holder_prefix())) return guard;
  for (const auto& prefix : {group.open_prefix(), group.delayed_prefix(), group.dead_prefix()})
    guard.absent_keys.push_back(kv::with_number(prefix, claim.message));
  return guard;
}

std::optional<Guard> guard_of_key(const std::string& key) {
  if (!recipes::lock_queue(key.substr(0, key.find('#'))).contains(key)) return std::nullopt;
  // A missing key counts as created at revision 0, so a guard with that token would wrongly hold.
  const Revision token = recipes::number_in(key);
  return guard_of({key, token == Revision(0) ? Revision(UINT64_MAX) : token});
}

}  // namespace paxledger::client
