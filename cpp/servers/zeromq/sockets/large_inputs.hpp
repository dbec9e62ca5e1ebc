// Lets connections take turns with unfinished messages, so that those fit into the front's memory.
//
// A message takes memory from its first byte to its last. The connection that is furthest, and has
// not stalled, has the turn, and always reads. While the others hold less than kSharedBytes, they
// read too. Beyond that, those with a large message wait as behind a full socket, and beyond
// kBytesMax all senders do.
//
// No message is dropped to free memory. But beyond kBytesMax, a program that has had its turn and
// sends nothing loses its connection, or such programs could stop the front for good.
#pragma once

#include <cstddef>
#include <unordered_map>

namespace paxledger::zeromq {

class Connection;

class LargeInputs {
 public:
  static constexpr std::size_t kLargeBytes = std::size_t{64} << 10;
  static constexpr std::size_t kSharedBytes = std::size_t{48} << 20;
  static constexpr std::size_t kBytesMax = std::size_t{192} << 20;

  // Call it after each read of a connection.
  void update(Connection& connection);
  void remove(Connection& connection) { set(connection, 0); }
  // `role_bytes` is the sum of Role::held_bytes().
  void tick(std::size_t role_bytes);
  [[nodiscard]] bool may_read(const Connection& connection) const;

 private:
  void set(Connection& connection, std::size_t bytes);
  void pass_turn();
  // Returns the bytes of the connections that do not have the turn.
  [[nodiscard]] std::size_t shared_bytes() const;

  std::unordered_map<Connection*, std::size_t> inputs_;  // the bytes of each unfinished message
  std::size_t input_bytes_ = 0;                          // their sum
  std::size_t role_bytes_ = 0;
  Connection* turn_ = nullptr;
};

}  // namespace paxledger::zeromq
