// The settings of a replica.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "paxos/membership.hpp"

namespace paxledger::engine {

struct Timing {
  Duration heartbeat_interval = std::chrono::milliseconds(50);
  // A follower that hears no leader for this long, and a random time up to as long again, runs
  // itself.
  Duration election_timeout = std::chrono::milliseconds(400);
  // When to send an unanswered Accept, Prepare or ReadProbe again.
  Duration resend_interval = std::chrono::milliseconds(150);
  // How long a batch waits for more commands (engine/writes/batch_wait.hpp). Zero: only until the
  // log has written the one before.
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
  std::size_t recent_bytes_max = std::size_t{32} << 20;    // kv/changes/recent_changes.hpp

  // With more bytes than this waiting for the log, the replica accepts and proposes nothing.
  [[nodiscard]] std::size_t undurable_bytes_max() const { return 4 * window_bytes; }
};

struct Settings {
  NodeId self;
  Incarnation incarnation = kFirstIncarnation;
  ClusterId cluster;
  Timing timing;
  Limits limits;
  std::uint8_t work_bits = 0;  // proof of work in blocks that this node proposes
  // The highest cluster version that the replica knows. With the first one it acts as a program
  // without versions, and its log has only what clients and operators ask for.
  Version program_version = kFirstVersion;
  Version allowed_version{UINT32_MAX};  // it lets the cluster rise no higher
  Duration reconnect_time{0};           // within which a running peer connects after a start

  // How long after a start a peer may be silent although it runs.
  [[nodiscard]] Duration peers_patience() const {
    return std::max(3 * timing.election_timeout, reconnect_time);
  }
};

}  // namespace paxledger::engine
