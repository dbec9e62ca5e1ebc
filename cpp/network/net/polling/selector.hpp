// Waits for a set of descriptors that seldom changes (epoll).
#pragma once

#include <sys/epoll.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::net {

// Unlike a Poller, it spends no time on descriptors that are not ready. It is level-triggered.
// One thread at a time may wait, and any thread may change the set meanwhile.
class Selector {
 public:
  using Tag = std::uint64_t;

  // Bits that say what to wait for, and what has happened. A connection that is broken, or shut in
  // both directions, has kHungUp even if nobody waits for that.
  using Events = std::uint32_t;
  static constexpr Events kReadable = EPOLLIN;
  static constexpr Events kWritable = EPOLLOUT;
  static constexpr Events kHungUp = EPOLLRDHUP | EPOLLHUP | EPOLLERR;
  // With this bit a descriptor is reported once for each arrival, and not for as long as it is
  // ready.
  static constexpr Events kEdgeTriggered = EPOLLET;

  struct Ready {
    Tag tag = 0;
    Events events = 0;
  };

  // Errors: io.
  static Result<Selector> create();

  // Errors: io.
  Result<void> add(int descriptor, Tag tag, Events wanted = kReadable) const;
  // Call this before closing the descriptor, since a forked process may keep it open.
  void remove(int descriptor) const;
  // A descriptor that waits for no events stays in the set.
  void change(int descriptor, Tag tag, Events wanted) const;

  // Returns the descriptors that are ready. Returns none after a signal, or after the timeout,
  // which is rounded up to milliseconds. The result is valid until the next call.
  const std::vector<Ready>& wait(std::optional<Duration> timeout);

  // The descriptor is readable while any descriptor of the set is ready.
  [[nodiscard]] int descriptor() const { return epoll_.get(); }

 private:
  explicit Selector(os::Descriptor epoll) : epoll_(std::move(epoll)) {}

  os::Descriptor epoll_;
  std::vector<Ready> ready_;
};

}  // namespace paxledger::net
