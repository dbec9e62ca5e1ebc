// What leases, locks and topics promise, checked against the model.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "sim/checks/agreed_history.hpp"

namespace paxledger::sim {

// The keys of sim/run/workers.hpp.
inline constexpr std::string_view kWorkersPrefix = "work/";
inline constexpr std::string_view kGuardedKey = "work/guarded";  // has the token of its writer
inline constexpr std::string_view kJobsTopic = "work/jobs";
inline constexpr std::string_view kJobsList = "work/jobs#topic/";
inline constexpr std::string_view kDonePrefix = "work/done/";  // the number of a message follows

// The rules. Each violation starts with the name of its rule.
//  - lease: none expires before its time to live since a renewal was sent that was confirmed.
//  - lock: the tokens of guarded writes never fall, so those of two holders do not interleave.
//  - topic: no message is acknowledged twice.
class CoordinationCheck {
 public:
  // The time to live is measured by the fastest clock that any node has had until the expiry.
  void on_clock_rate(std::int64_t ppm) { fastest_ppm_ = std::max(fastest_ppm_, ppm); }
  [[nodiscard]] std::int64_t fastest_ppm() const { return fastest_ppm_; }
  void confirmed(LeaseId lease, Instant sent, Duration ttl);
  // Call it when the model has run further commands, which were decided by `now`.
  void follow(const AgreedHistory& history, Instant now);
  // Nothing if all is well.
  [[nodiscard]] const std::string& violation() const { return violation_; }
  // Messages that were published and not acknowledged.
  [[nodiscard]] std::uint64_t undelivered() const { return published_ - done_; }
  // Returns when the last renewal of the lease was decided; never() if it has had none.
  [[nodiscard]] Instant renewed_at(LeaseId lease) const {
    return renewed_at_.contains(lease) ? renewed_at_.at(lease) : Instant::never();
  }

 private:
  void check_lease(LeaseId lease);

  std::int64_t fastest_ppm_ = 0;
  std::map<LeaseId, std::pair<Instant, Duration>> confirmed_;  // last sent, and the time to live
  std::map<LeaseId, Instant> expired_at_;
  std::map<LeaseId, Instant> renewed_at_;
  std::size_t renewals_seen_ = 0;
  std::size_t changes_seen_ = 0;
  std::uint64_t token_ = 0;
  std::uint64_t published_ = 0;
  std::uint64_t done_ = 0;
  std::string violation_;
};

}  // namespace paxledger::sim
