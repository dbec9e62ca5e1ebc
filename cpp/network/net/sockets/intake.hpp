// Decides which connections of a listening socket libzmq may read from (docs/decisions/0028).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/time.hpp"
#include "network/net/sockets/frame_meter.hpp"

namespace paxledger::net {

// Connections are named by their descriptors. Makes no system call.
//
// Invariants:
//  1. A connection that holds more than kOwnBytes is read only if the rest is reserved for it, and
//     at most kSharedBytes are reserved. So small packets never wait for large ones.
//  2. A connection that holds more than its queue could in messages of one frame is closed.
//  3. Otherwise a connection that speaks ZMTP is closed only while another read waits for room.
class Intake {
 public:
  static constexpr std::size_t kOwnBytes = std::size_t{64} << 10;
  static constexpr std::size_t kSharedBytes = std::size_t{32} << 20;
  // While others wait, a reservation must be used at this rate, about 1 Mbit/s.
  static constexpr std::size_t kProgressBytes = std::size_t{256} << 10;
  static constexpr Duration kProgressTime = std::chrono::seconds(2);
  static constexpr Duration kWaitMax = std::chrono::seconds(10);

  enum class Verdict : std::uint8_t { read, wait, close };

  Intake(std::size_t frame_bytes_max, std::size_t queued_messages_max);

  void add(int connection, bool refused);
  void remove(int connection);
  [[nodiscard]] bool has(int connection) const { return connections_.contains(connection); }

  // Precondition of these three: has(connection).
  [[nodiscard]] Verdict before_read(int connection, Instant now);
  // True once per connection, within its greeting: let libzmq write before it reads on. It closes
  // at once if only one side has keys, and without its own greeting the other side cannot tell why.
  [[nodiscard]] bool writes_first(int connection);
  // False: close it.
  [[nodiscard]] bool after_read(int connection, std::string_view bytes, Instant now);
  // As FrameMeter::delivered.
  void delivered(int connection, std::size_t frame_bytes);

  // Call it when a read waits. Returns the connections to close for not using their reservation.
  [[nodiscard]] std::vector<int> evict_stalled(Instant now);

  [[nodiscard]] std::size_t reserved() const { return reserved_; }

 private:
  struct Connection {
    FrameMeter meter;
    bool closed = false;
    bool wrote_first = false;
    std::size_t reserved = 0;
    std::size_t unrewarded_bytes = 0;  // read since `progressed`
    Instant progressed;
    Instant waiting_since = Instant::never();

    [[nodiscard]] std::size_t excess() const;
  };

  void reserve(Connection& connection, std::size_t bytes);
  Verdict close(Connection& connection);

  std::size_t frame_bytes_max_;
  std::size_t held_max_;
  std::unordered_map<int, Connection> connections_;
  std::size_t reserved_ = 0;
  Instant next_eviction_;
};

}  // namespace paxledger::net
