// Brings a mirror to a state of etcd without the changes in between: for the first copy, and after
// etcd has compacted them. It reads and checks everything before it writes anything.
//
// Each key is written at the revision that etcd names for it. Nothing tells when the missing keys
// were deleted, so that is recorded at the first revision of the gap, which also frees room first.
#pragma once

#include "client/history/read_mirror.hpp"
#include "etcd/client/client.hpp"
#include "servers/mirror/recent_revisions.hpp"
#include "servers/mirror/revision_sorter.hpp"
#include "servers/mirror/revision_writer.hpp"

namespace paxledger::mirror {

class Listing {
 public:
  explicit Listing(config::DiskReserve reserve) : changes_(reserve) {}

  // Finds what differs from etcd at `revision`. Precondition: that is above the mirror's, which
  // does not change meanwhile. Errors: contradiction(); too_large; those of the clients.
  Result<void> read(etcd::Client& etcd, Revision revision, client::Client& ledger,
                    const client::MirrorView& mirror);
  // Returns the bytes that the listed state needs in the memory of a node.
  [[nodiscard]] std::uint64_t memory_bytes() const { return memory_bytes_; }
  [[nodiscard]] std::uint64_t disk_bytes() const { return changes_.bytes(); }

  // Writes the state before the recent revisions, and then these. Precondition: if there are any,
  // they end at the listed revision, and the mirror has no keys.
  Result<void> write(RevisionWriter& writer, RecentRevisions& recent);

 private:
  Revision revision_;
  RevisionSorter changes_;
  std::uint64_t memory_bytes_ = 0;
};

}  // namespace paxledger::mirror
