#include "servers/zeromq/workers/pull_rotation.hpp"

#include <algorithm>

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kLargeJobBytesMax = std::size_t{64} << 20;
// In a flood, a turn has several jobs, so that their numbers form ranges.
constexpr std::uint64_t kTurnsForEachSocketMin = 16;
constexpr std::uint64_t kJobsOfTurnMax = 64;

std::size_t large_job_bytes_of(PullWorker& worker) {
  const LargeJob* const job = worker.large_job();
  return job == nullptr ? 0 : job->held_bytes();
}

}  // namespace

std::uint64_t PullRotation::room(const PullWorker* excluded) const {
  std::uint64_t room = 0;
  for (const PullWorker* const worker : workers_) room += worker == excluded ? 0 : worker->room();
  return room;
}

std::size_t PullRotation::large_job_bytes() const {
  std::size_t bytes = 0;
  for (PullWorker* const worker : workers_) bytes += large_job_bytes_of(*worker);
  return bytes;
}

bool PullRotation::must_wait(const JobBatches& batches, std::size_t large_bytes) {
  const bool is_large = batches.front().messages().front().value.size() > LargeJob::kPartBytes;
  const bool waits = is_large && large_bytes >= kLargeJobBytesMax;
  has_waited_ = has_waited_ || waits;
  return waits;
}

std::uint64_t PullRotation::give(PullWorker& worker, JobBatches& batches, std::uint64_t count_max) {
  const std::uint64_t count = worker.give(batches.front(), count_max);
  if (batches.front().jobs.empty()) batches.pop_front();
  tally_.counters.delivered += count;
  return count;
}

void PullRotation::deal(JobBatches& batches, const PullWorker* excluded) {
  if (batches.empty()) return;
  std::vector<std::list<PullWorker*>::iterator> takers;
  for (auto each = workers_.begin(); each != workers_.end(); ++each) {
    if (*each != excluded && (*each)->room() > 0) takers.push_back(each);
  }
  std::size_t large_bytes = large_job_bytes();
  std::size_t served = 0;  // the first takers
  for (bool has_given = !takers.empty(); std::exchange(has_given, false);) {
    // Only the jobs of one batch count, so that each socket gets the whole turn.
    const std::uint64_t left = batches.empty() ? 0 : batches.front().jobs.size();
    const std::uint64_t turn = std::clamp<std::uint64_t>(
        left / (takers.size() * kTurnsForEachSocketMin), 1, kJobsOfTurnMax);
    for (std::size_t i = 0; i < takers.size(); ++i) {
      if (batches.empty() || must_wait(batches, large_bytes)) break;
      PullWorker& worker = **takers[i];
      if (give(worker, batches, turn) == 0) continue;
      large_bytes += large_job_bytes_of(worker);
      workers_.splice(workers_.end(), workers_, takers[i]);
      served = std::max(served, i + 1);
      has_given = true;
    }
  }
  for (std::size_t i = 0; i < served; ++i) (*takers[i])->ask_for_receipt();
}

std::uint64_t PullRotation::deal_to(PullWorker& worker, JobBatches& batches,
                                    std::uint64_t count_max) {
  std::uint64_t count = 0;
  while (count < count_max && !batches.empty() && worker.room() > 0 &&
         !must_wait(batches, large_job_bytes())) {
    count += give(worker, batches, count_max - count);
  }
  if (count > 0) worker.ask_for_receipt();
  return count;
}

void PullRotation::resume_large_jobs() {
  std::size_t large_bytes = large_job_bytes();
  for (PullWorker* const worker : workers_) {
    LargeJob* const job = worker->large_job();
    if (job == nullptr || !job->needs_value()) continue;
    if (large_bytes >= kLargeJobBytesMax) {
      has_waited_ = true;
      return;
    }
    job->read_value();
    large_bytes += job->size();
  }
}

void PullRotation::tick() {
  if (!std::exchange(has_waited_, false)) return;
  for (PullWorker* const worker : workers_) {
    if (LargeJob* const job = worker->large_job()) job->drop_value_if_stalled();
  }
}

}  // namespace paxledger::zeromq
