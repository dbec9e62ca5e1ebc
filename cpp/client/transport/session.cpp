#include "client/transport/session.hpp"

#include <sys/random.h>

#include "base/invariant.hpp"

namespace paxledger::client {

Sequence Session::take() {
  invariant(has_room(), "a session gives out no sequence beyond its window");
  last_ = last_.next();
  return last_;
}

void Session::settle(Sequence sequence) {
  invariant(sequence > acknowledged_ && sequence <= last_,
            "only a sequence that was given out is settled");
  invariant(!settled_[place_of(sequence)], "a sequence is settled once");
  settled_[place_of(sequence)] = true;
  while (acknowledged_ < last_ && settled_[place_of(acknowledged_.next())]) {
    acknowledged_ = acknowledged_.next();
    settled_[place_of(acknowledged_)] = false;
  }
}

std::uint64_t draw_random() {
  std::uint64_t bits = 0;
  while (bits == 0) {
    // 8 bytes are never cut short once the pool is initialised, and getrandom waits for that.
    const auto drawn = getrandom(&bits, sizeof bits, 0);
    invariant(drawn == static_cast<ssize_t>(sizeof bits),
              "the operating system gives random bytes");
  }
  return bits;
}

}  // namespace paxledger::client
