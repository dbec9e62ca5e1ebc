// Waits for a set of descriptors that seldom changes (epoll).
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::net {

// Unlike a Poller, it spends no time on descriptors that are not readable. It is level-triggered.
// One thread at a time may wait, and any thread may change the set meanwhile.
class Selector {
 public:
  using Tag = std::uint64_t;

  // Errors: io.
  static Result<Selector> create();

  Selector(Selector&& other) noexcept : epoll_(std::exchange(other.epoll_, -1)) {}
  Selector& operator=(Selector&& other) noexcept {
    std::swap(epoll_, other.epoll_);
    return *this;
  }
  ~Selector();

  // Errors: io.
  Result<void> add(int descriptor, Tag tag) const;
  // Call this before closing the descriptor, since a forked process may keep it open.
  void remove(int descriptor) const;
  // A muted descriptor stays in the set, but wakes nobody.
  void set_muted(int descriptor, Tag tag, bool is_muted) const;

  // Returns the tags of readable descriptors. Returns none after a signal, or after the timeout,
  // which is rounded up to milliseconds. The result is valid until the next call.
  const std::vector<Tag>& wait(std::optional<Duration> timeout);

  // This descriptor is readable while one of the set is.
  [[nodiscard]] int descriptor() const { return epoll_; }

 private:
  explicit Selector(int epoll) : epoll_(epoll) {}

  int epoll_;
  std::vector<Tag> readable_;
};

}  // namespace paxledger::net
