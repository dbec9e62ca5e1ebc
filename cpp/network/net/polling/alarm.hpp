// One descriptor for a timer and for other descriptors.
#pragma once

#include <utility>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/polling/selector.hpp"

namespace paxledger::net {

// descriptor() is readable while the time is up or a watched descriptor is readable. It lets an
// object with timers and changing sockets show one item to a Poller.
class Alarm {
 public:
  // Errors: io.
  static Result<Alarm> create();

  // Both replace the earlier time, also if that is up.
  void set(Duration after) const;
  void cancel() const;

  // Errors: io.
  Result<void> watch(int descriptor) const { return selector_.add(descriptor, 0); }
  void forget(int descriptor) const { selector_.remove(descriptor); }

  [[nodiscard]] int descriptor() const { return selector_.descriptor(); }
  // Blocks until descriptor() is readable, or a signal arrives.
  void wait() { selector_.wait(std::nullopt); }

 private:
  Alarm(Selector selector, os::Descriptor timer)
      : selector_(std::move(selector)), timer_(std::move(timer)) {}

  Selector selector_;
  os::Descriptor timer_;
};

}  // namespace paxledger::net
