// <dir>/sightings: how far a node has seen the logs of its peers
// (core/engine/membership/peer_log_positions.hpp).
//
//   file := 1:u8 count:u8 peer* crc32c:u32      further bytes are ignored
//   peer := node:u32 incarnation:u64 epoch:u32 log_position:u64
//
// It is overwritten in place and never synced. An older content, or none, only detects less.
#pragma once

#include <map>

#include "base/result.hpp"
#include "core/paxos/records.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::storage {

// Empty if the file is missing or cannot be used.
[[nodiscard]] std::map<NodeId, paxos::PeerLogPosition> read_sightings(Disk& disk,
                                                                      const DirectoryPaths& paths);
Result<void> write_sightings(Disk& disk, const DirectoryPaths& paths,
                             const std::map<NodeId, paxos::PeerLogPosition>& positions);

}  // namespace paxledger::storage
