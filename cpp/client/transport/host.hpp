// What a client gets from its machine: the time, timers, random numbers and a name.
//
// The simulator gives each client a host of its own, and a seed must repeat a run exactly. So code
// that does not block asks its host, and never the operating system.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "base/time.hpp"
#include "client/transport/task_queue.hpp"

namespace paxledger::client {

// Deadlines and timers use this clock. It stands still while the machine is suspended.
using Clock = std::chrono::steady_clock;
inline constexpr Clock::time_point kNever = Clock::time_point::max();

// A holder measures its leases by this clock. Like that of the cluster, it keeps running while the
// machine is suspended.
struct LeaseClock {
  using time_point = std::chrono::time_point<LeaseClock, Duration>;
};

// A host outlives its client, and all watches, locks and members of that client.
class Host {
 public:
  // Returns the host that asks the operating system. It is thread-safe, and lasts for ever.
  [[nodiscard]] static Host& real();

  [[nodiscard]] virtual Clock::time_point now() const = 0;
  [[nodiscard]] virtual LeaseClock::time_point lease_now() const = 0;
  // Returns 64 random bits, which are never all zero.
  [[nodiscard]] virtual std::uint64_t random() = 0;
  // Returns "host:pid", which tells people who holds a lock or a message.
  [[nodiscard]] virtual std::string process_name() const = 0;
  // The tasks of this queue may wait for a disk.
  [[nodiscard]] virtual std::unique_ptr<TaskQueue> start_file_tasks() = 0;
  // The tasks of this one must return soon. Precondition: the client is open.
  [[nodiscard]] virtual std::unique_ptr<TaskQueue> start_timers() = 0;

 protected:
  ~Host() = default;
};

}  // namespace paxledger::client
