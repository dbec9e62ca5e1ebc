// Renews the leases of a client, many with one command, and says when one is lost.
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

// Used under the lock of its Background.
//
// Invariant: a lease counts as lost nine tenths of its time to live after the last confirmed
// renewal was *sent*. The cluster ends it no earlier than ten tenths after that, by the clock of
// its leader.
class Renewals {
 public:
  explicit Renewals(Background& background) : background_(&background) {}

  struct Kept {
    Duration ttl;
    Duration interval;
    LeaseClock::time_point sent;  // the request that granted or renewed it last
    std::function<void(const std::string& reason)> lost;  // it is forgotten by then
  };
  // Precondition: the client is open.
  void keep(LeaseId id, Kept kept);
  void forget(LeaseId id);
  // Forgets it too. Its absence is no error. If no node answers, `done` gets the error, and the
  // client tries on for as long as it is open.
  void revoke(LeaseId id, const CallOptions& call, Client::Callback done = {});
  [[nodiscard]] bool keeps(LeaseId id) const { return leases_.contains(id); }
  // For how long it is certain to last; zero if it is not kept.
  [[nodiscard]] Duration left(LeaseId id) const;

  // All are lost. Returns them, and those that are being revoked. Call it once.
  std::vector<LeaseId> close();

 private:
  struct State : Kept {
    LeaseClock::time_point at;  // of its next renewal; during one, when it is lost
    bool is_renewing = false;

    [[nodiscard]] LeaseClock::time_point end() const { return sent + ttl / 10 * 9; }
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
  std::set<LeaseClock::time_point> armed_;  // timers
  std::set<LeaseId> revoking_;
  std::map<LeaseId, CallOptions> overdue_;  // those of them for which a try has failed
  bool is_retrying_ = false;
};

}  // namespace paxledger::client
