// The times and sizes of a replica that cluster.yaml can set.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace paxledger {

struct Timing {
  Duration heartbeat_interval = std::chrono::milliseconds(50);
  // A follower that hears no leader for this long, and a random time up to as long again, runs
  // itself.
  Duration election_timeout = std::chrono::milliseconds(400);
  // When to send an unanswered Accept, Prepare or ReadProbe again.
  Duration resend_interval = std::chrono::milliseconds(150);
  // How long a batch waits for more commands (core/engine/writes/batch_wait.hpp). Zero: only until
  // the log has written the one before.
  Duration batch_wait_max = std::chrono::milliseconds(2);
};

struct Limits {
  std::size_t batch_bytes_max = std::size_t{1} << 20;  // except for a single larger command
  std::size_t batch_commands_max = 2048;
  std::size_t window_slots = 64;  // slots in flight
  std::size_t window_bytes = std::size_t{16} << 20;
  std::size_t queue_commands_max = 16'384;  // waiting to be proposed
  std::size_t queue_bytes_max = std::size_t{64} << 20;
  std::size_t pending_requests_max = 32'768;               // of clients and forwarding peers
  std::size_t pending_bytes_max = std::size_t{256} << 20;  // of the commands among them
  std::size_t catch_up_bytes = std::size_t{1} << 20;       // per Blocks message
  std::size_t checkpoint_bytes = std::size_t{32} << 20;    // of blocks between two checkpoints
  std::uint64_t data_bytes_max = 0;                        // memory of keys and values; 0: no limit
  std::size_t recent_bytes_max = std::size_t{32} << 20;    // core/kv/changes/recent_changes.hpp
  std::uint64_t message_bytes_max = 0;  // disk space of the kept messages; 0: no limit

  // With more bytes than this waiting for the log, the replica accepts and proposes nothing.
  [[nodiscard]] std::size_t undurable_bytes_max() const { return 4 * window_bytes; }
};

}  // namespace paxledger
