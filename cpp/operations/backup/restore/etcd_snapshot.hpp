// Creates a cluster from a snapshot of etcd (docs/guide/etcd.md).
#pragma once

#include <cstdint>
#include <string>

#include "base/os/input_file.hpp"
#include "etcd/store/snapshot.hpp"
#include "network/config/configuration.hpp"
#include "operations/backup/observer.hpp"
#include "operations/backup/restore/restore_choice.hpp"

namespace paxledger::backup {

// The snapshot may be zipped.
// Preconditions: `file` is kept, nothing was read from it, and it outlives the result.
[[nodiscard]] Result<etcd::SnapshotReader> open_snapshot(os::InputFile& file,
                                                         etcd::SnapshotReader::Purpose purpose);

struct RestoredSnapshot {
  std::string cluster;
  // An etcd front of Paxledger wrote the file, so the keys have got new revisions.
  bool is_from_front = false;
  // The revision of the file if a front wrote it, and otherwise that of the new cluster.
  Revision revision;
  std::uint64_t keys = 0;
  std::uint64_t leased_keys_left_out = 0;
  // Leases, users and roles are counted only for a file of etcd itself.
  std::uint64_t leases = 0;
  std::uint64_t users = 0;
  std::uint64_t roles = 0;
};

// Preconditions: those of create_cluster(); keep() was called for the file, and nothing was read.
[[nodiscard]] Result<RestoredSnapshot> restore_etcd_snapshot(
    const config::Configuration& configuration, os::InputFile& file, const RestoreChoice& choice,
    const Observer& observer);

}  // namespace paxledger::backup
