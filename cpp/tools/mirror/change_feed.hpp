// Passes the changes of etcd on to the mirror, revision by revision.
//
// Each revision of etcd changes a key, so a watch of all keys must see every number. Four times a
// second, the feed also asks a majority for the newest revision. That measures the lag, and finds a
// member that is cut off or a watch that has fallen silent.
#pragma once

#include "servers/etcd/client/client.hpp"
#include "tools/mirror/reporter.hpp"
#include "tools/mirror/revision_writer.hpp"

namespace paxledger::mirror {

class ChangeFeed {
 public:
  ChangeFeed(etcd::Client& etcd, RevisionWriter& writer, Reporter& reporter)
      : etcd_(etcd), writer_(writer), reporter_(reporter) {}

  // Returns once the mirror has the revision `last`. Errors: Reason::gap, if only a listing can
  // continue; compare_failed, if another replicator has taken over; contradiction(); those of the
  // clients.
  Result<void> run(Revision last);

 private:
  struct Probe {
    SteadyClock::time_point time;
    Revision revision;
  };

  Result<void> probe();
  Result<void> confirm_probe();
  [[nodiscard]] std::uint64_t backlog(Revision last) const;
  Result<void> read_backlog(Revision last);
  Result<void> read_present(Revision last);
  // Passes the next events on, and skips those above `last`. Returns false if none have come.
  Result<bool> step(etcd::EventStream& events, Revision last, etcd::Deadline deadline);
  Result<void> write(const etcd::EventStream::Batch& batch, Revision last);

  etcd::Client& etcd_;
  RevisionWriter& writer_;
  Reporter& reporter_;
  Probe newest_;
  std::optional<Probe> awaited_;  // The mirror has yet to reach this one.
  SteadyClock::time_point heard_at_ = SteadyClock::now();
};

}  // namespace paxledger::mirror
