// Passes the changes of etcd on to the mirror, revision by revision.
//
// Each revision of etcd changes a key, so a watch of all keys must see every number. Four times a
// second, the feed also asks a majority for the newest revision. That measures the lag, and finds a
// member that is cut off or a watch that has fallen silent.
//
// It has one watch at a time, also far behind: etcd loads all missing changes for each watch.
//
// Before 3.5.18, a compaction can drop the deletes of its own revision, and a watch that is behind
// still gets the rest of that revision. So the feed writes the events of such an etcd only once it
// has seen that the revision before them is not compacted.
#pragma once

#include <string_view>
#include <vector>

#include "etcd/client/client.hpp"
#include "servers/mirror/reporter.hpp"
#include "servers/mirror/revision_writer.hpp"

namespace paxledger::mirror {

// Tells whether a watch of an etcd with this version can lose deletes.
[[nodiscard]] bool can_lose_deletes(std::string_view version);

class ChangeFeed {
 public:
  // Precondition: the client of etcd keeps its connection.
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
  Result<void> open_watch();
  // Returns the next batches, or none at the deadline.
  Result<std::vector<etcd::EventStream::Batch>> receive(etcd::Deadline deadline);
  // Passes the next events on, and skips those above `last`. Returns false if none have come.
  Result<bool> step(Revision last, etcd::Deadline deadline);
  Result<void> write(const etcd::EventStream::Batch& batch, Revision last);

  etcd::Client& etcd_;
  RevisionWriter& writer_;
  Reporter& reporter_;
  etcd::EventStream events_;
  bool wants_fragments_ = false;
  bool can_lose_deletes_ = false;
  Probe newest_;
  std::optional<Probe> awaited_;  // The mirror has yet to reach this one.
  SteadyClock::time_point heard_at_ = SteadyClock::now();
};

}  // namespace paxledger::mirror
