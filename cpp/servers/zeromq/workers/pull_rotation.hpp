// Deals jobs out in turn to the PULL sockets that have room, as a PUSH socket does.
//
// The values of the large jobs that are being sent have a bound in sum. When that is reached, those
// of stalled sockets are dropped (large_job.hpp), so that the other sockets continue.
#pragma once

#include <list>

#include "servers/zeromq/workers/pull_worker.hpp"

namespace paxledger::zeromq {

class PullRotation {
 public:
  explicit PullRotation(Tally& tally) : tally_(tally) {}

  void add(PullWorker& worker) { workers_.push_front(&worker); }
  void remove(PullWorker& worker) { workers_.remove(&worker); }
  [[nodiscard]] const std::list<PullWorker*>& workers() const { return workers_; }

  // Removes from the batches what it has dealt to the sockets other than `excluded`.
  void deal(JobBatches& batches, const PullWorker* excluded);
  // Does the same for one socket. Returns how many jobs that has got.
  std::uint64_t deal_to(PullWorker& worker, JobBatches& batches, std::uint64_t count_max);
  // Reads the values of large jobs again whose sockets have continued. Call it before dealing.
  void resume_large_jobs();
  void tick();

  // Returns how many jobs the sockets other than `excluded` would take now.
  [[nodiscard]] std::uint64_t room(const PullWorker* excluded) const;

 private:
  [[nodiscard]] std::size_t large_job_bytes() const;
  // Returns whether the first job must wait for the large jobs of other sockets.
  bool must_wait(const JobBatches& batches, std::size_t large_bytes);
  std::uint64_t give(PullWorker& worker, JobBatches& batches, std::uint64_t count_max);

  Tally& tally_;
  std::list<PullWorker*> workers_;  // The one that got a job last is at the end.
  bool has_waited_ = false;         // since the last tick
};

}  // namespace paxledger::zeromq
