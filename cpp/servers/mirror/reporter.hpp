// Tells the cluster regularly how the replicator fares. It has a thread of its own, so a replicator
// that waits for etcd does not look like a process that has ended.
//
// The logged reports also show which revisions arrived late. After begin(), they have no
// `current_at` until the mirror has caught up, and the first one names the revision that etcd had.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client/transport/client.hpp"
#include "core/kv/mirror/mirror_state.hpp"
#include "servers/mirror/clock.hpp"

namespace paxledger::mirror {

// Any thread may call its functions. A report that fails is not repeated, as the next one is near.
class Reporter {
 public:
  explicit Reporter(client::Client& ledger);

  // Reports for this replicator from now on, and keeps what the `last` report has said.
  void begin(std::uint64_t replicator, const kv::MirrorProgress& last);
  // Tells whether another replicator has taken over, or the mirror was promoted.
  [[nodiscard]] bool is_replaced() const;

  void note_etcd_revision(Revision revision);
  // The mirror has all that etcd had at that time.
  void note_current(SteadyClock::time_point time);

  // Both methods send a report at once. A contradiction() stays until report_following().
  // Errors: those of the cluster.
  Result<void> report_following();
  void report_problem(const Error& error);

 private:
  Result<void> send();

  client::Client& ledger_;
  std::mutex send_mutex_;  // keeps an older report from overtaking a newer one
  mutable std::mutex mutex_;
  std::optional<std::uint64_t> replicator_;
  kv::MirrorProgress progress_;
  std::optional<SteadyClock::time_point> current_at_;
  std::jthread thread_;
};

}  // namespace paxledger::mirror
