// Brings a mirror to a state of etcd without the changes in between: for the first copy, and after
// etcd has compacted them. It reads and checks everything before it writes anything.
//
// Each key is written at the revision that etcd names for it. Nothing tells when the missing keys
// were deleted, so that is recorded at the first revision of the gap, which also frees room first.
#pragma once

#include "client/keys/read_mirror.hpp"
#include "servers/etcd/client/client.hpp"
#include "tools/mirror/revision_sorter.hpp"
#include "tools/mirror/revision_writer.hpp"

namespace paxledger::mirror {

class Listing {
 public:
  // Finds what differs from etcd at `revision`. Precondition: that is above the mirror's, which
  // does not change meanwhile. Errors: contradiction(); too_large; those of the clients.
  Result<void> read(etcd::Client& etcd, Revision revision, client::Client& ledger,
                    const client::MirrorView& mirror);
  Result<void> write(RevisionWriter& writer);

 private:
  Revision revision_;
  RevisionSorter changes_;
};

}  // namespace paxledger::mirror
