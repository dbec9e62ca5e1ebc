// Keeps what the absent sockets of an entry (socket_receipts.hpp) have in their queues, for the
// second in which they may return.
#pragma once

#include <list>
#include <optional>
#include <vector>

#include "servers/zeromq/sockets/socket_receipts.hpp"

namespace paxledger::zeromq {

// `Held` is what a role needs to continue, such as the kept messages.
template <class Held>
class Absences {
 public:
  void add(Absence absence, Held held) { all_.push_back({std::move(absence), std::move(held)}); }

  // Call it for each new connection. If that may be an absent socket, this returns what it has
  // held, and SocketReceipts::returned() tells whether it is that socket.
  [[nodiscard]] std::optional<Held> claim(SocketReceipts& receipts) {
    auto found = all_.end();
    for (auto each = all_.begin(); each != all_.end(); ++each) {
      if (!receipts.may_end(each->absence)) continue;
      if (found == all_.end()) {
        found = each;
      } else if (!found->absence.process || !each->absence.process) {
        return std::nullopt;  // It may be either, and the other one may have crashed.
      }
    }
    if (found == all_.end()) return std::nullopt;
    receipts.expect(found->absence);
    std::optional<Held> held(std::move(found->held));
    all_.erase(found);
    return held;
  }

  // Returns what the sockets have held that are away for too long. Instant::never() gives all.
  std::vector<Held> take_expired(Instant now) {
    std::vector<Held> expired;
    while (!all_.empty() && now > all_.front().absence.since + Absence::kTimeMax) {
      expired.push_back(std::move(all_.front().held));
      all_.pop_front();
    }
    return expired;
  }

  [[nodiscard]] bool empty() const { return all_.empty(); }

 private:
  struct Absent {
    Absence absence;
    Held held;
  };

  std::list<Absent> all_;  // the oldest first
};

}  // namespace paxledger::zeromq
