// Jobs with their values, as one read has brought them. It has no object for a single job.
#pragma once

#include <deque>

#include "client/bus/message_reads.hpp"
#include "servers/zeromq/workers/job_list.hpp"

namespace paxledger::zeromq {

struct JobBatch {
  JobList jobs;                   // those that are left
  client::LoadedMessages loaded;  // Its last messages are these jobs.

  // Returns the messages of `jobs`.
  [[nodiscard]] std::span<const kv::PagedMessage> messages() const {
    return std::span(loaded.page.messages).last(jobs.size());
  }
};

// Invariant: no batch is empty, except the first one while it is being dealt.
using JobBatches = std::deque<JobBatch>;

[[nodiscard]] inline std::uint64_t count_jobs(const JobBatches& batches) {
  std::uint64_t count = 0;
  for (const JobBatch& batch : batches) count += batch.jobs.size();
  return count;
}

[[nodiscard]] inline std::uint64_t count_bytes(const JobBatches& batches) {
  std::uint64_t bytes = 0;
  for (const JobBatch& batch : batches) bytes += batch.jobs.bytes();
  return bytes;
}

}  // namespace paxledger::zeromq
