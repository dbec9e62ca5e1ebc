// Keeps the mirror out of the reserve on the disks of its nodes (docs/decisions/0112).
//
// Each node reports its free space, and the free space at which the mirror must stop. The
// difference is its room. A thread asks for it once a second, and lets the replicator write a
// quarter of the smallest room until it asks again: a byte goes into the log and into a block, and
// a node's answer can be a second old. So the mirror slows down near the reserve, and stops there.
//
// A node that does not answer, or that is too old to report its room, holds nothing back.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "client/transport/client.hpp"
#include "client/transport/node_status.hpp"

namespace paxledger::mirror {

// What one node says about its disk.
struct NodeDisk {
  std::size_t endpoint = 0;
  client::NodeStatus status;  // with `mirror_disk` and `disk_free_bytes`

  // Returns the bytes until the mirror must stop, which are negative beyond that.
  [[nodiscard]] std::int64_t room_bytes() const;
};

// Errors of all functions: disk_full, which names the node and the ways out.
class DiskGuard {
 public:
  // The thread calls it for the fullest disk, with the room that a stopped replicator waits for.
  using Observer = std::function<void(const NodeDisk& disk, std::uint64_t awaited_bytes)>;

  DiskGuard(client::Client& ledger, Observer observer);

  // Checks that there is room for these bytes. After a refusal, it also demands the room that was
  // refused and a little more, so that the mirror does not ask etcd again in vain.
  Result<void> check_room(std::uint64_t bytes = 0);
  // Says that the refused room is no longer needed.
  void stop_waiting();
  // Waits until the replicator may write these bytes.
  Result<void> admit(std::uint64_t bytes);

 private:
  [[nodiscard]] std::optional<NodeDisk> find_fullest_disk() const;
  void measure();
  // Precondition: the mutex is held, and `fullest_` is set.
  Error refuse(std::uint64_t bytes);

  client::Client& ledger_;
  Observer observer_;
  std::mutex mutex_;
  std::condition_variable measured_;
  std::optional<NodeDisk> fullest_;
  std::optional<std::int64_t>
      allowance_bytes_;  // until the next measurement; unset before the first
  std::uint64_t awaited_bytes_ = 0;
  std::jthread thread_;
};

}  // namespace paxledger::mirror
