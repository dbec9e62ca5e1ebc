// The snapshots of a node. disk/storage/snapshots/snapshot_file.hpp has the format.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/directory.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/disk/large_files.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "disk/storage/snapshots/snapshot_file.hpp"

namespace paxledger::storage {

// Invariants:
//  1. A snapshot counts only once its content and its name are durable.
//  2. No error is fatal, and every call may be repeated: a file is removed after a failed write.
// One thread may call write() and trim(), another read() and receive(), and a third check().
// newest() and heights() never wait for the disk. Does not own the disk.
class SnapshotStore {
 public:
  SnapshotStore(Disk& disk, const DirectoryPaths& paths, std::set<Height> heights);

  // 0 if there is none.
  [[nodiscard]] Height newest() const;
  [[nodiscard]] std::set<Height> heights() const;

  // Returns the next piece, which is not empty, or nothing after the last one.
  using Pieces = std::function<std::optional<std::string>()>;
  // Returns the size of the file. Precondition: the blocks up to `height` are synced.
  // Errors: disk_full, io, those of `pace`.
  // Calls `pace` after the last piece, too, so it can still abandon the file.
  Result<std::uint64_t> write(Height height, const Pieces& next, const Pace& pace = {});

  // Removes all snapshots but the newest two and `in_use`. Returns the height up to which none of
  // them needs blocks: 0 unless there are two, so that one damaged file never loses the state.
  Result<Height> trim(Height in_use, const Pace& pace = {});

  // A frame for a peer; the first one of the newest snapshot if there is no such frame.
  // Errors: not_found (no snapshot); io; damaged: it is in quarantine now, see newest().
  Result<SnapshotFrame> read(Height height, std::uint64_t offset);

  struct Received {
    std::uint64_t next = 0;  // the offset that is wanted
    bool complete = false;   // durably; the next recover_storage() verifies and installs it
  };
  // Stores a peer's frame if it is intact and the next one. The first frame of another snapshot
  // replaces the partial file. Errors: disk_full, io; the transfer starts again then.
  Result<Received> receive(const SnapshotFrame& frame);

  // Checks the frames of a snapshot, past the cache. A damaged one no longer counts, and goes to
  // the quarantine. Errors: damaged, also if it is missing or has a bad sector; io; those of
  // `pace`.
  Result<void> check(Height height, const Pace& pace = {});
  [[nodiscard]] std::string path_of(Height height, std::string_view suffix = kSnapshotSuffix) const;
  // Quarantines the snapshots at or above `first`, durably. No other call may run meanwhile.
  Result<void> quarantine_from(Height first);

 private:
  bool forget(Height height);
  Result<void> store_frame(const SnapshotFrame& frame);
  Result<std::uint64_t> resume(const SnapshotFrame& frame);
  Result<void> begin_partial(Height height);

  Disk& disk_;
  const std::string directory_;
  const std::string quarantine_;
  mutable std::mutex mutex_;  // for heights_
  std::set<Height> heights_;
  Height receiving_;
  Received received_;
};

}  // namespace paxledger::storage
