// Renews the leases of a client, many with one command, and says when one is lost.
//
// Each lease has one entry in a timetable: the time of its next renewal or, while a renewal is
// under way, the time at which it counts as lost. A timer runs tick() for the earliest entry. A
// failed renewal is tried again until that time. A lost lease stays lost, even if a late answer
// confirms it. It is then revoked, so that others need not wait until it expires.
//
// A holder may choose to outlast an outage instead. Its lease is then *in doubt* where another one
// would be lost, and renewals continue until the cluster either confirms one or lacks the lease.
// That is safe because an expired lease never returns: a confirmed renewal proves that the lease
// has existed all the time.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/transport/host.hpp"
#include "client/transport/request.hpp"

namespace paxledger::client {

class Background;

inline constexpr std::string_view kNotRenewed = "no renewal was confirmed in time";

// Every call needs the lock of its Background.
//
// Invariant: a lease counts as lost, or is in doubt, nine tenths of its time to live after the last
// confirmed renewal was *sent*. The cluster ends it no earlier than ten tenths after that, by the
// clock of its leader.
class Renewals {
 public:
  explicit Renewals(Background& background) : background_(&background) {}

  struct Kept {
    Duration ttl;
    Duration interval;
    LeaseClock::time_point sent;  // When its last confirmed grant or renewal was sent.
    std::function<void(const std::string& reason)> lost;  // Runs after forget().
    bool outlasts_outage = false;
  };
  // Renews the lease from now on. Precondition: the client is open.
  void keep(LeaseId id, Kept kept);
  // Stops renewing the lease, and leaves it to expire.
  void forget(LeaseId id);
  // Forgets the lease and ends it. A lease that has already ended is a success. If no node answers,
  // `done` gets the error, and the client keeps trying for as long as it is open.
  void revoke(LeaseId id, const CallOptions& call, Client::Callback done = {});
  [[nodiscard]] bool keeps(LeaseId id) const { return leases_.contains(id); }
  // Returns how long the lease is certain to last, or zero if it is not kept.
  [[nodiscard]] Duration left(LeaseId id) const;
  [[nodiscard]] bool is_in_doubt(LeaseId id) const;

  // Reports all leases as lost. Returns them, and those that are being revoked. Call it once.
  std::vector<LeaseId> close();

  // Looks at every lease, so only the simulator calls it.
  void check_invariants() const;

 private:
  struct State : Kept {
    LeaseClock::time_point at;  // the lease's key in `by_time_`
    bool is_renewing = false;

    [[nodiscard]] LeaseClock::time_point end() const { return sent + ttl / 10 * 9; }
    [[nodiscard]] LeaseClock::time_point lost_at() const {
      return outlasts_outage ? LeaseClock::time_point::max() : end();
    }
  };

  void revoked(LeaseId id, const CallOptions& call, ErrorCode code);
  void revoke_again(Duration pause);
  void schedule(LeaseId id, State& state, LeaseClock::time_point at);
  void arm();
  void tick();
  void renew(std::vector<LeaseId> ids, LeaseClock::time_point now);
  void renewed(const std::vector<LeaseId>& ids, LeaseClock::time_point sent,
               const Outcome& outcome);
  void lose(LeaseId id, const std::string& reason);

  Background* background_;
  std::map<LeaseId, State> leases_;
  std::set<std::pair<LeaseClock::time_point, LeaseId>> by_time_;
  std::set<LeaseClock::time_point> armed_;  // Timers are set for these times.
  std::set<LeaseId> revoking_;
  std::map<LeaseId, CallOptions> overdue_;  // An attempt to revoke these has failed.
  bool is_retrying_ = false;
};

}  // namespace paxledger::client
