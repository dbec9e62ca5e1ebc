// The timetable of pulses, which tell clients with a watch that their node is up to date
// (docs/decisions/0100).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "network/net/clients/connection_id.hpp"

namespace paxledger::node {

// Pulses are due at common moments, so that one read confirms many. But the connections are spread
// over their interval, so that no moment holds the node for long.
//
// Invariant: a connection has at most one subscription, which has one place in the timetable.
class Pulses {
 public:
  static constexpr Duration kStep = std::chrono::milliseconds(100);
  static constexpr std::size_t kSubscriptionsMax = 65'536;

  struct Subscription {
    net::ConnectionId connection;
    std::uint64_t id = 0;  // of the request
    std::string key;       // of the client
    Duration interval{};   // at least kStep
    Instant until;
  };

  // Replaces an earlier subscription of the connection. Returns false if there is no room.
  [[nodiscard]] bool subscribe(Subscription subscription, Instant now);
  void cancel(net::ConnectionId connection);
  [[nodiscard]] Instant next_due() const {
    return timetable_.empty() ? Instant::never() : timetable_.begin()->first;
  }
  // Returns those that need a pulse now, and plans their next one.
  [[nodiscard]] std::vector<Subscription> take_due(Instant now);

 private:
  struct Planned {
    Subscription subscription;
    Instant due;
  };
  void plan(Planned& planned, Instant now);

  std::map<net::ConnectionId, Planned> planned_;
  std::set<std::pair<Instant, net::ConnectionId>> timetable_;
};

}  // namespace paxledger::node
