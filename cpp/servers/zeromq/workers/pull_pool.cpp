#include "servers/zeromq/workers/pull_pool.hpp"

#include <algorithm>

#include "base/logging/log.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kJobsKeptWithoutSocket = std::chrono::seconds(1);
constexpr Duration kPauseAfterLostQueue = std::chrono::milliseconds(500);
constexpr Duration kCirclesRememberedFor = std::chrono::minutes(1);
// Ordinary restarts are rarer, and a trial is shorter.
constexpr Duration kEndsInRowWithin = std::chrono::minutes(3);
constexpr std::uint64_t kEndsWarnedFrom = 6;
constexpr std::uint64_t kJobsAheadMax = 2 * kv::kBatchMessagesMax;
constexpr std::uint64_t kReadyBytesMax = std::uint64_t{4} << 20;

}  // namespace

PullPool::PullPool(const EntryParts& parts)
    : services_(parts.services),
      tally_(parts.tally),
      entry_(parts.settings),
      repeats_(services_, entry_.topic, std::bind_front(&PullPool::on_repeats_read, this)),
      trial_jobs_(services_, entry_.topic, std::bind_front(&PullPool::on_repeats_read, this)) {}

void PullPool::start() {
  is_started_ = true;
  wake();
}

// --- workers come and go ------------------------------------------------------------------------

void PullPool::add(PullWorker& worker) {
  rotation_.add(worker);
  wake();
}

void PullPool::remove(PullWorker& worker, const JobList& jobs) {
  rotation_.remove(worker);
  served_at_ = services_.loop.now();
  if (&worker == on_trial_) {
    trials_.cancel();
    leave_trial();
  }
  repeats_.add(trials_.admit(jobs, services_.loop.now()));
  wake();
}

void PullPool::remove_ended(PullWorker& worker, const WorkerEnd& end) {
  note_end(end, &worker == on_trial_);
  remove(worker, {});
}

void PullPool::note_end(const WorkerEnd& end, bool was_on_trial) {
  if (end.is_stuck) ++circles_;
  const auto is_repeat = [](const JobSpan& span) { return span.strikes > 0; };
  if (std::ranges::any_of(end.jobs.spans(), is_repeat)) {
    ++ends_with_repeats_;
    ended_at_ = services_.loop.now();
  }
  if (end.is_stuck || was_on_trial) circled_at_ = services_.loop.now();
  repeats_.add(trials_.note_end(end, was_on_trial, services_.loop.now()).released);
  wake();
}

void PullPool::note_receipts(std::uint64_t count, std::uint64_t first_receipts,
                             const JobList& settled) {
  pace_ += count;
  progress_.received += first_receipts;
  progress_.finished.append(settled);
  if (!settled.empty()) circles_ = ends_with_repeats_ = 0;
  wake();
}

// --- dealing ------------------------------------------------------------------------------------

void PullPool::wake() {
  if (std::exchange(is_wake_due_, true)) return;
  services_.loop.defer(callbacks_.guarded([this] { serve(); }));
}

void PullPool::serve() {
  is_wake_due_ = false;
  rotation_.resume_large_jobs();
  if (!queue_) {
    if (!is_started_ || rotation_.workers().empty() || services_.loop.now() < join_at_) return;
    const kv::GroupKeys group(kv::TopicKeys(entry_.topic), entry_.group);
    queue_ =
        std::make_shared<JobQueue>(services_.client, group, callbacks_.posted([this] { serve(); }));
  }
  collect();
  if (!queue_) return;
  if (!awaits_suspects_ && !rotation_.workers().empty()) {
    run_trial();
    rotation_.deal(repeats_.loaded(), on_trial_);
    repeats_.read_ahead();
    if (repeats_.size() == 0) rotation_.deal(ready_, on_trial_);
  }
  queue_->update(std::exchange(progress_, {}), demand());
}

void PullPool::collect() {
  JobQueue::News news = queue_->collect();
  if (news.has_ended) {
    tally_.warn("queue",
                "the jobs that its workers may not have done come again, because the "
                "group has taken them back, or was rewound, deleted or restored");
    join_at_ = services_.loop.now() + kPauseAfterLostQueue;
    return give_back();
  }
  for (JobBatch& batch : news.batches) {
    strike_memory_.restore(batch.jobs);
    if (awaits_suspects_) {
      repeats_.add(trials_.admit(batch.jobs, services_.loop.now()));
    } else {
      ready_.push_back(std::move(batch));
    }
  }
  if (news.expects_returned) return;
  strike_memory_.clear();
  awaits_suspects_ = false;
}

std::uint64_t PullPool::demand() const {
  if (rotation_.workers().empty() || count_bytes(ready_) >= kReadyBytesMax) return 0;
  if (awaits_suspects_) return kv::kBatchMessagesMax;
  const std::uint64_t ahead = std::min(std::max(pace_, last_pace_), kJobsAheadMax);
  const std::uint64_t wanted =
      rotation_.room(on_trial_) + ahead + (trials_.wants_witness() ? 1 : 0);
  return wanted - std::min(wanted, count_jobs(ready_) + repeats_.size());
}

void PullPool::on_repeats_read(const JobList& dropped) {
  progress_.finished.append(dropped);
  wake();
}

// --- trials -------------------------------------------------------------------------------------

void PullPool::run_trial() {
  const Instant now = services_.loop.now();
  if (trials_.wants_connection()) {
    const auto found = std::ranges::find_if(rotation_.workers(), [](const PullWorker* worker) {
      return worker->is_new() && worker->room() > 0;
    });
    if (found != rotation_.workers().end()) {
      on_trial_ = *found;
      trials_.begin(now);
    }
  }
  // A connection that has just been closed has not survived. Its role ends in this turn.
  if (on_trial_ != nullptr && !on_trial_->is_open()) return;
  Duration survival{};
  if (trials_.wants_witness()) {
    for (const PullWorker* const worker : rotation_.workers())
      survival = std::max(survival, worker->survival());
  }
  follow(trials_.advance(now, survival));
  if (on_trial_ == nullptr) return;

  std::uint64_t sent = rotation_.deal_to(*on_trial_, trial_jobs_.loaded(), UINT64_MAX);
  trial_jobs_.read_ahead();
  if (trials_.wants_witness())
    sent += rotation_.deal_to(*on_trial_, repeats_.size() > 0 ? repeats_.loaded() : ready_, 1);
  if (sent > 0) trials_.note_sent(now);
}

void PullPool::follow(const Trials::Orders& orders) {
  if (orders.has_survived) on_trial_->note_survived_trial();
  trial_jobs_.add(orders.for_trial);
  if (on_trial_ != nullptr && !trials_.is_running()) {
    on_trial_ = nullptr;
    repeats_.add(trial_jobs_.take_all());
  }
  repeats_.add(orders.released);
  if (orders.dead.empty()) return;
  progress_.dead.append(orders.dead);
  circles_ = ends_with_repeats_ = 0;
  logging::warn("{}: job {} is a dead letter, because each PULL worker that got it has ended",
                entry_.label(), orders.dead.spans().front().numbers.first.value());
}

// The jobs that the connection has not got are suspects again.
void PullPool::leave_trial() {
  on_trial_ = nullptr;
  repeats_.add(trials_.admit(trial_jobs_.take_all(), services_.loop.now()));
}

// --- time and the end ---------------------------------------------------------------------------

void PullPool::tick() {
  const Instant now = services_.loop.now();
  last_pace_ = std::exchange(pace_, 0);
  for (const WorkerEnd& end : absences_.take_expired(now)) note_end(end);
  rotation_.tick();
  const std::list<PullWorker*>& workers = rotation_.workers();
  const bool is_caught_up = !workers.empty() && on_trial_ == nullptr &&
                            std::ranges::none_of(workers, &PullWorker::awaits_receipt);
  if (is_caught_up && now - circled_at_ > kCirclesRememberedFor) circles_ = 0;
  if (now - ended_at_ > kEndsInRowWithin) ends_with_repeats_ = 0;

  if (!workers.empty() || !absences_.empty()) served_at_ = now;
  if (now - served_at_ >= kJobsKeptWithoutSocket) give_back();
  if (queue_) queue_->tick();
  serve();
}

void PullPool::give_back() {
  if (!queue_) return;
  queue_->update(std::exchange(progress_, {}), 0);
  std::exchange(queue_, nullptr)->close(services_.errands.begin());

  trials_.cancel();
  leave_trial();
  JobList jobs = trials_.take_suspects();
  jobs.append(repeats_.take_all());
  for (const JobBatch& batch : std::exchange(ready_, {})) jobs.append(batch.jobs);
  strike_memory_.remember(jobs);
  awaits_suspects_ = awaits_suspects_ || std::ranges::any_of(jobs.spans(), [this](auto& span) {
                       return trials_.is_suspect(span);
                     });
  absences_.take_expired(Instant::never());
  for (PullWorker* const worker : rotation_.workers()) worker->note_given_back();
}

void PullPool::close() {
  invariant(rotation_.workers().empty(), "a pool outlives its workers");
  give_back();
}

void PullPool::add_to(EntryReport& report) const {
  report.circles = std::max(report.circles, circles_);
  if (ends_with_repeats_ >= kEndsWarnedFrom) {
    report.warnings.push_back(
        "its PULL workers have ended " + std::to_string(ends_with_repeats_) +
        " times in a row with the same jobs. The front tests whether one of those kills them, "
        "which holds up each new worker for a while");
  }
  if (rotation_.workers().empty() || !queue_) return;
  for (const std::string& problem : {repeats_.problem(), queue_->problem()}) {
    if (!problem.empty())
      return report.warnings.push_back("its workers get no messages: " + problem);
  }
}

}  // namespace paxledger::zeromq
