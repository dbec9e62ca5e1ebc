// Lets connections take turns with large messages, so that those fit into the front's memory.
//
// A message takes memory from its first byte to its last. While the unfinished large ones have less
// than kSharedBytes together, all connections read. Beyond that, only the one that is furthest
// does, and the others wait as behind a full socket. A connection that has stalled loses its turn.
#pragma once

#include <cstddef>
#include <vector>

namespace paxledger::zeromq {

class Connection;

class LargeInputs {
 public:
  static constexpr std::size_t kLargeBytes = std::size_t{2} << 20;  // A smaller one never waits.
  static constexpr std::size_t kSharedBytes = std::size_t{96} << 20;

  // Call it after each read of a connection.
  void update(Connection& connection);
  void remove(const Connection& connection);
  [[nodiscard]] bool may_read(const Connection& connection) const;

 private:
  std::vector<Connection*> connections_;  // those within a large message
};

}  // namespace paxledger::zeromq
