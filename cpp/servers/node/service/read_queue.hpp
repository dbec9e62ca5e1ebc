// Limits how many reads of clients run at the same time.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/engine/io.hpp"
#include "network/net/clients/connection_id.hpp"

namespace paxledger::node {

// A request of thirty bytes may ask for a megabyte. To bound memory and the time that the event
// loop spends on reads, a read starts only while the replies of all running reads take about
// `bytes_max` bytes together. The others wait, and connections take turns. PendingRequests bounds
// the queue. The event loop owns it.
//
// Invariants:
//  1. Running reads cost at most bytes_max together, unless there is only one. The last may
//     exceed that by what it is charged.
//  2. Reads of one connection start in the order of their arrival.
//  3. Between two reads of a connection, every other waiting connection starts one.
class ReadQueue {
 public:
  explicit ReadQueue(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  struct Waiting {
    net::ConnectionId connection;
    std::size_t cost = 0;  // estimated bytes of the reply
    Instant expires;       // give up if it still waits then
    engine::ClientRead read;
  };
  void add(Waiting waiting);
  // The next read to run; nothing if it must wait.
  [[nodiscard]] std::optional<Waiting> next();
  // Raises the cost of a running read by what is known only now.
  void charge(RequestKey request, std::size_t cost);
  // The read has its reply. Does nothing if it is not running.
  void end(RequestKey request);

  // Removes and returns reads that waited for too long.
  [[nodiscard]] std::vector<RequestKey> take_expired(Instant now);
  // When take_expired() may next return something.
  [[nodiscard]] Instant next_expiry() const { return next_expiry_; }
  [[nodiscard]] bool can_begin() const;
  [[nodiscard]] bool empty() const { return waiting_.empty() && under_way_.empty(); }

 private:
  using Connections = std::map<net::ConnectionId, std::deque<Waiting>>;
  [[nodiscard]] Connections::const_iterator next_connection() const;

  std::size_t bytes_max_;
  std::size_t bytes_under_way_ = 0;
  std::unordered_map<RequestKey, std::size_t> under_way_;  // the cost of each
  Connections waiting_;                                    // none is empty
  net::ConnectionId last_;                                 // served last
  Instant next_expiry_ = Instant::never();
};

}  // namespace paxledger::node
