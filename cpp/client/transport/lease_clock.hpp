// The clock by which a holder measures its leases.
#pragma once

#include <chrono>
#include <ctime>

namespace paxledger::client {

// Unlike std::chrono::steady_clock, it runs while the machine is suspended, as the cluster's does.
struct LeaseClock {
  using duration = std::chrono::nanoseconds;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<LeaseClock>;
  static constexpr bool is_steady = true;

  static time_point now() {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return time_point(std::chrono::seconds(time.tv_sec) + duration(time.tv_nsec));
  }
};

}  // namespace paxledger::client
