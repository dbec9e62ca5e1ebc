// Packs the changes of etcd into commands (core/kv/mirror/commands.hpp), and sends many at once.
#pragma once

#include <string>

#include "client/keys/write_pipeline.hpp"
#include "servers/mirror/disk_guard.hpp"

namespace paxledger::mirror {

// Errors: too_large, if a cluster cannot hold this key or value. The message has the revision and
// not the key, because every user can read the mirror's problems.
[[nodiscard]] Result<void> check_fits(const kv::Entry& entry);

// Invariants:
//  1. sent() <= newest(), and the waiting entries are all of newest().
//  2. Each command is within the limits of a part, and the guard of the disks has admitted it.
//
// Errors of all functions: disk_full, at the reserve; those of an earlier command. It is
// compare_failed if another replicator has taken over, or if a change of the leader has reordered
// the commands.
class RevisionWriter {
 public:
  // The mirror is at the revision `after`, and has this replicator.
  RevisionWriter(client::Client& ledger, DiskGuard& disks, std::uint64_t replicator,
                 Revision after);

  // Returns the last revision that was sent as a whole.
  [[nodiscard]] Revision sent() const { return head_.after; }
  // Returns the revision of the last entry, which may still get others.
  [[nodiscard]] Revision newest() const { return newest_; }

  // An entry of a later revision first ends the current one as a part of a gap.
  // Precondition: the entry fits, and its revision is above sent() and at least newest().
  Result<void> add(const kv::Entry& entry);
  // Says that the keys are now those of etcd at this revision. Precondition: it is at least
  // newest(). Does nothing if that revision was sent.
  Result<void> complete(Revision revision);
  // Waits until the cluster has applied what was sent.
  Result<void> flush() { return pipeline_.wait_until_left(0); }

 private:
  Result<void> move_to(Revision revision);
  Result<void> send(kv::MirrorRevision::Stage stage);

  client::WritePipeline pipeline_;
  DiskGuard& disks_;
  kv::MirrorRevision::Head head_;
  Revision newest_;
  std::string entries_;
  std::size_t entry_count_ = 0;
};

}  // namespace paxledger::mirror
