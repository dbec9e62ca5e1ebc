// Serves a PULL socket: it writes the jobs that its pool (pull_pool.hpp) deals to it, and keeps
// their numbers until the receipts (sockets/socket_receipts.hpp) settle them.
#pragma once

#include "servers/zeromq/entry_parts.hpp"
#include "servers/zeromq/sockets/socket_receipts.hpp"
#include "servers/zeromq/workers/job_batch.hpp"
#include "servers/zeromq/workers/large_job.hpp"
#include "servers/zeromq/workers/trials.hpp"

namespace paxledger::zeromq {

class PullPool;

class PullWorker final : public Role {
 public:
  PullWorker(Connection& connection, const EntryParts& parts, PullPool& pool);
  ~PullWorker() override;

  void on_event(zmtp::Event event, const zmtp::Decoder& decoder) override;
  void on_output_empty() override;
  void drain() override;

  // Returns how many jobs it would take now, if they are small.
  [[nodiscard]] std::uint64_t room() const;
  // Sends up to `count_max` jobs from the front of the batch, and returns how many. A large
  // job is the only one of its call.
  std::uint64_t give(JobBatch& batch, std::uint64_t count_max);
  // Call it after the last give() of a turn.
  void ask_for_receipt() { receipts_.ask(); }

  [[nodiscard]] bool is_open() const { return connection_.is_open(); }
  // Returns whether its queue is certainly empty.
  [[nodiscard]] bool is_new() const { return !busy_since_ && !claimed_; }
  [[nodiscard]] bool awaits_receipt() const { return !unconfirmed_.empty() || large_job_; }
  // Returns for how long it has had jobs.
  [[nodiscard]] Duration survival() const {
    return busy_since_ ? loop_.now() - *busy_since_ : Duration();
  }
  void note_survived_trial();
  // The group has its jobs again.
  void note_given_back();

  // Returns the job that it is sending in parts, or null.
  [[nodiscard]] LargeJob* large_job() { return large_job_ ? &*large_job_ : nullptr; }

 private:
  std::uint64_t give_small(std::span<const kv::PagedMessage> messages);
  void continue_large_job();
  void leave_pool();
  void on_receipts();
  void resolve_return();
  [[nodiscard]] bool has_byte_room(std::uint64_t further_bytes) const;

  Connection& connection_;
  const EntryParts parts_;
  net::Loop& loop_ = parts_.services.loop;
  PullPool& pool_;
  SocketReceipts receipts_;

  // Its jobs that are not settled, in the order in which they were sent.
  JobList confirmed_;
  JobList unconfirmed_;
  JobList unsent_;  // the job of `large_job_`
  std::optional<LargeJob> large_job_;
  std::optional<WorkerEnd> claimed_;  // of an earlier connection that may be of this socket

  std::optional<Instant> busy_since_;  // its first job, or the end of its trial
  Duration trial_length_{};
  bool has_settled_ = false;
  bool is_draining_ = false;
};

}  // namespace paxledger::zeromq
