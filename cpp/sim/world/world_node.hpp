// One node of the simulated cluster. Private to world*.cpp.
#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "sim/world/upkeep_host.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

struct World::Node {
  Node(NodeId self, ClusterId cluster, const std::vector<NodeId>& nodes, const DiskOptions& options)
      : id(self), disk(kClusterName, cluster, self, nodes, options) {}

  static constexpr const char* kClusterName = "a simulated cluster";

  NodeId id;
  std::unique_ptr<UpkeepHost> host;  // of the last start; it outlives the upkeep on the disk
  NodeDisk disk;
  std::optional<engine::Replica> replica;  // nothing while the node is down
  std::uint64_t starts = 0;
  std::optional<Instant> restarted_at;
  Incarnation incarnation;
  Version program = kFirstVersion;
  Version directory = kFirstVersion;  // as the replica was told
  std::uint64_t log_position = 0;     // that its messages carry
  bool is_restored = false;           // its disk was put back, and it does not know
  // The node's own time is clock_offset + (time - clock_since) * (1 + clock_ppm / 1,000,000).
  Duration clock_offset{0};
  Instant clock_since;
  std::int64_t clock_ppm = 0;
  Instant deadline = Instant::never();  // of the replica, in the world's time
  std::int64_t wall_shift_us = 0;
  bool instant_disk = true;
  bool settling = false;
  bool paused = false;
  Instant resumed_at;                                  // when it was paused last, or never
  std::deque<std::function<engine::Input()>> waiting;  // requests that it takes when it resumes
  bool forged = false;  // its history is not the cluster's, and it does not know
  Height forged_from;
  Height received;  // the snapshot that it has stored a piece of last
  bool forged_snapshot = false;
  bool corrupt_memory = false;
  std::map<std::uint64_t, Task> tasks;
  std::deque<engine::LoadBlocks> loads;
  bool told_full = false;   // that its disk is
  bool wants_sync = false;  // of its blocks, and to be told of it
  Height votes_from;        // The log no longer has the node's votes up to this height.
  Height needs;             // the blocks that were missing when it started, or more
  engine::Role role = engine::Role::follower;
  paxos::Ballot led_with;  // the last time
  std::size_t overdue_fires = 0;

  // When the node's clock will show `local`, in the world's time.
  [[nodiscard]] Instant to_world(Instant local) const;
};

}  // namespace paxledger::sim
