// The member of a group that gets the jobs for the PULL sockets of one entry.
//
// A job passes three steps, which run side by side for different jobs:
//  1. A *take* makes it held, as for any member.
//  2. A *load* reads its value, unless the answer to the take had it.
//  3. A *write* acknowledges it, and lists it in this member's queue (core/kv/topics/queues.hpp).
// Only then may a socket get it. It stays listed until the front reports it as finished. When the
// lease ends, the group gets all listed jobs again.
//
// Invariants:
//  1. Each step has at most one request under way. So the jobs keep the order of the group.
//  2. The takes that are not written are of the current lease. If one of them is in doubt, the
//  lease
//     is replaced, and its end gives them back. No socket has seen them, so that repeats nothing.
//  3. It takes nothing until the queue has the current lease. So after a pause that has outlasted
//  the
//     lease, it keeps its queue, unless another member has begun to take it.
#pragma once

#include "client/transport/background.hpp"
#include "core/kv/topics/commands.hpp"
#include "servers/zeromq/workers/job_batch.hpp"
#include "servers/zeromq/workers/queue_record.hpp"

namespace paxledger::zeromq {

// Thread-safe. Its steps run under the lock of the client's Background, and keep it alive.
class JobQueue : public std::enable_shared_from_this<JobQueue> {
 public:
  struct News {
    JobBatches batches;
    bool expects_returned = false;  // Further jobs may follow that had come back to the group.
    bool has_ended = false;         // The group has all listed jobs again. Make a new queue.
  };

  // `changed` is called on any thread when collect() may have news.
  JobQueue(client::Client& client, kv::GroupKeys group, std::function<void()> changed);

  [[nodiscard]] News collect();
  // `demand` is the number of jobs that the caller wants beyond those that it has collected.
  void update(const JobProgress& progress, std::uint64_t demand);
  // Ends the lease if it has had no job for some seconds.
  void tick();
  // Stores the progress, and gives the listed jobs back. Calls `done` when the cluster has them, or
  // does not answer.
  void close(client::Client::Callback done);
  // Returns why the last request has failed, or an empty text.
  [[nodiscard]] std::string problem() const;

 private:
  struct Take {
    Revision token;
    std::vector<kv::Take::Given> given;
    SharedBytes page;
    std::uint64_t count = 0;
    std::optional<JobBatch>
        batch;  // once it is loaded; without the jobs that the topic has dropped
  };
  enum class Stage : std::uint8_t { running, closing, ended };
  using Step = Async<bool> (JobQueue::*)();

  // Starts each step that has work and is not under way.
  void advance();
  void advance_writing();
  // Runs a step, and pauses if that returns false.
  Detached run(Step step, bool* is_under_way);

  Async<bool> join();
  Async<bool> await_turn();
  Async<bool> take();
  Async<bool> load();
  Async<bool> grant_lease();
  Async<bool> write();
  Async<bool> delay_write();
  Async<QueueRecord::Written> find_out();

  [[nodiscard]] std::uint64_t wanted() const;
  [[nodiscard]] bool has_settled_lease() const;
  // Notes the failure, and returns false.
  bool fail(const Error& error);
  void replace_lease();
  void revoke_old_leases();
  void end();

  const std::shared_ptr<client::Background> background_;
  const client::AsyncCalls calls_{*background_};
  const client::CallOptions call_ = client::CallOptions().tied();
  const kv::GroupKeys group_;
  const std::string name_;
  const std::function<void()> changed_;

  Stage stage_ = Stage::running;
  client::Client::Callback closed_ = [](const client::Outcome& /*outcome*/) {};
  std::string problem_;
  std::string read_problem_;  // It lasts while the same jobs are taken again.
  bool is_polling_ = false;
  bool is_taking_ = false;
  bool is_loading_ = false;
  bool is_writing_ = false;
  bool is_delaying_ = false;

  LeaseId lease_;
  std::vector<LeaseId> old_leases_;  // They end once the queue has another one.
  client::Clock::time_point used_at_;

  bool has_joined_ = false;
  bool expects_jobs_ = true;
  bool expects_returned_ = true;
  Revision seen_;  // the newest revision of its commands
  std::uint64_t demand_ = 0;
  std::uint64_t count_max_ = kv::kBatchMessagesMax;  // A take asks for fewer at the data limit.

  std::deque<Take> takes_;  // that are not written, the oldest first
  std::optional<QueueRecord> record_;
  bool is_write_due_ = false;
  JobBatches listed_;  // for collect()
};

}  // namespace paxledger::zeromq
