// Lets connections take turns with unfinished messages, so that those fit into the front's memory.
//
// A message takes memory from its first byte to its last. One connection has the turn, and always
// reads: the one that is furthest, until its program pauses. While the others hold less than
// kSharedBytes, they read too. Beyond that, those with a large message wait as behind a full
// socket, and beyond kBytesMax all senders do.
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
  struct Input {
    std::size_t bytes = 0;
    bool has_idled = false;  // It had the turn for a whole tick, and read nothing.
  };

  void close_one_silent();
  void set(Connection& connection, std::size_t bytes);
  void pass_turn();
  // Returns the bytes of the connections that do not have the turn.
  [[nodiscard]] std::size_t shared_bytes() const;

  std::unordered_map<Connection*, Input> inputs_;  // the unfinished messages
  std::size_t input_bytes_ = 0;                    // their sum
  std::size_t role_bytes_ = 0;
  Connection* turn_ = nullptr;
  bool has_turn_moved_ = false;  // It has read or changed hands since the last tick.
};

}  // namespace paxledger::zeromq
