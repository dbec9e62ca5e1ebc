// Makes the transactions that keep one queue (core/kv/topics/queues.hpp) up to date. It has no I/O.
//
// Each write has a condition on the summary that the last one has stored, and stores a new one. So
// the summary tells whether a write without an answer has happened, and whether anybody else has
// changed the queue.
#pragma once

#include <optional>

#include "core/kv/topics/queues.hpp"
#include "servers/zeromq/workers/job_list.hpp"
#include "servers/zeromq/workers/queue_pages.hpp"

namespace paxledger::zeromq {

// What has become of listed jobs.
struct JobProgress {
  std::uint64_t received = 0;  // jobs that have got their first receipt
  JobList finished;            // These need not come again.
  JobList dead;                // These become dead letters.

  [[nodiscard]] bool empty() const { return received == 0 && finished.empty() && dead.empty(); }
};

// Invariant: one write is under way at a time.
class QueueRecord {
 public:
  enum class Written : std::uint8_t {
    yes,
    no,
    never,  // The queue has returned to its group, or is deleted.
  };

  // `id` is the revision of a take of this member. `holder` is the value of that key.
  QueueRecord(kv::GroupKeys group, Revision id, std::string holder);

  void note(const JobProgress& progress);

  // Returns a transaction that lists these jobs, gives the queue this lease, and stores a bounded
  // part of the progress.
  [[nodiscard]] std::string begin_write(JobList added, LeaseId lease);
  // Tells from the stored summary what has become of that transaction.
  [[nodiscard]] Written judge(std::optional<std::string_view> summary) const;
  // After a failure, the added jobs are not listed, and the next write repeats the rest.
  void end_write(bool has_succeeded);

  [[nodiscard]] const std::string& summary_key() const { return keys_.summary; }
  [[nodiscard]] LeaseId lease() const { return lease_; }  // as it is stored
  // Also considers the write that is under way.
  [[nodiscard]] bool may_have_lease(LeaseId id) const { return id == lease_ || id == write_.lease; }
  [[nodiscard]] bool has_changes() const;
  [[nodiscard]] bool empty() const { return pages_.empty() && !has_changes(); }

 private:
  struct Write {
    JobList added;
    LeaseId lease;
    std::string summary;
    std::uint64_t dead_count = 0;
  };

  void subtract(const JobSpan& span);

  const kv::GroupKeys group_;
  const kv::QueueKeys keys_;
  const std::string holder_;

  QueuePages pages_;
  kv::QueueSummary summary_;
  JobList finished_;  // still in `pages_`
  JobList dead_;      // whose keys are not stored yet
  bool has_new_counts_ = false;

  std::optional<std::string> stored_summary_;
  LeaseId lease_;
  Write write_;
};

}  // namespace paxledger::zeromq
