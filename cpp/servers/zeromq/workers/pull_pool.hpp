// Moves the jobs of a group to the PULL sockets of one entry. Start here to understand these parts:
//
//   JobQueue      gets jobs from the group, and lists their numbers there until they are finished
//   PullRotation  deals them out to the sockets (PullWorker)
//   Repeats       has the jobs of connections that have ended, which go before new ones
//   Trials        finds the job that kills its workers
//
// Jobs that come back stay with the entry for as long as it has a PULL socket. One second after its
// last one has gone, the group gets them, so that other members can do them.
//
// Invariant: each listed job is in exactly one place: in `ready_`, with a worker or an absent
// socket, in one of the Repeats, with the Trials, or in `progress_`.
#pragma once

#include "servers/zeromq/sockets/absences.hpp"
#include "servers/zeromq/workers/job_queue.hpp"
#include "servers/zeromq/workers/pull_rotation.hpp"
#include "servers/zeromq/workers/repeats.hpp"
#include "servers/zeromq/workers/strike_memory.hpp"

namespace paxledger::zeromq {

class PullPool {
 public:
  explicit PullPool(const EntryParts& parts);
  PullPool(const PullPool&) = delete;
  PullPool& operator=(const PullPool&) = delete;
  ~PullPool() { close(); }

  // PullWorkers (pull_workers.hpp) describes these.
  void start();
  void tick();
  void add_to(EntryReport& report) const;
  void close();

  // The workers call these.
  void add(PullWorker& worker);
  // The jobs come again without a strike.
  void remove(PullWorker& worker, const JobList& jobs);
  void remove_ended(PullWorker& worker, const WorkerEnd& end);
  // For an earlier connection, whose socket has not returned.
  void note_end(const WorkerEnd& end, bool was_on_trial = false);
  void note_receipts(std::uint64_t count, std::uint64_t first_receipts, const JobList& settled);
  // Deals out jobs in a later step of this turn of the loop.
  void wake();
  [[nodiscard]] Absences<WorkerEnd>& absences() { return absences_; }

 private:
  void serve();
  void collect();
  void run_trial();
  void follow(const Trials::Orders& orders);
  void leave_trial();
  [[nodiscard]] std::uint64_t demand() const;
  // Gives all listed jobs back to the group.
  void give_back();
  void on_repeats_read(const JobList& dropped);

  Services& services_;
  Tally& tally_;
  const config::ZeromqEntry& entry_;
  Callbacks callbacks_{services_.loop};
  bool is_started_ = false;
  bool is_wake_due_ = false;

  std::shared_ptr<JobQueue> queue_;
  JobProgress progress_;  // that `queue_` has not heard of
  JobBatches ready_;
  Instant join_at_;  // It makes no new queue before this.

  PullRotation rotation_{tally_};
  Absences<WorkerEnd> absences_;
  Repeats repeats_;
  Instant served_at_;  // when it last had a socket
  // The receipts of this tick and of the last. It takes that many jobs ahead of the sockets' room.
  std::uint64_t pace_ = 0;
  std::uint64_t last_pace_ = 0;

  Trials trials_;
  PullWorker* on_trial_ = nullptr;
  Repeats trial_jobs_;
  StrikeMemory strike_memory_;
  // Suspects have gone back to the group. Until they are here again, new sockets get nothing.
  bool awaits_suspects_ = false;
  std::uint64_t circles_ = 0;
  Instant circled_at_;
  // Connections that have ended with jobs of earlier ones, since a job was last settled.
  std::uint64_t ends_with_repeats_ = 0;
  Instant ended_at_;
};

}  // namespace paxledger::zeromq
