#include "servers/mirror/reporter.hpp"

#include "base/os/wall_clock.hpp"

namespace paxledger::mirror {

Reporter::Reporter(client::Client& ledger)
    : ledger_(ledger), thread_([this](const std::stop_token& stop) {
        while (pause(kv::MirrorProgress::kInterval, stop)) (void)send();
      }) {}

void Reporter::begin(std::uint64_t replicator, const kv::MirrorProgress& last) {
  const std::scoped_lock lock(send_mutex_, mutex_);
  replicator_ = replicator;
  progress_ = last;
  current_at_.reset();
}

bool Reporter::is_replaced() const {
  const std::scoped_lock lock(mutex_);
  return !replicator_;
}

void Reporter::note_etcd_revision(Revision revision) {
  const std::scoped_lock lock(mutex_);
  progress_.etcd_revision = revision;
}

void Reporter::note_current(SteadyClock::time_point time) {
  std::unique_lock lock(mutex_);
  invariant(current_at_ <= time, "the mirror never falls back in time");
  const bool has_caught_up = !current_at_;
  current_at_ = time;
  lock.unlock();
  if (has_caught_up) (void)send();
}

Result<void> Reporter::report_following() {
  std::unique_lock lock(mutex_);
  progress_.has_diverged = false;
  progress_.problem.clear();
  lock.unlock();
  return send();
}

void Reporter::report_problem(const Error& error) {
  constexpr std::size_t kProblemBytesMax = 2048;
  std::unique_lock lock(mutex_);
  if (!progress_.has_diverged) {
    progress_.has_diverged = error.code == ErrorCode::unverified;
    progress_.problem = error.message.substr(0, kProblemBytesMax);
  }
  lock.unlock();
  (void)send();
}

Result<void> Reporter::send() {
  const std::scoped_lock only_sender(send_mutex_);
  std::unique_lock lock(mutex_);
  if (!replicator_) return {};
  kv::MirrorProgress report = progress_;
  report.time = os::wall_now();
  report.current_at = {};
  if (current_at_) {
    const auto behind = (SteadyClock::now() - *current_at_) / std::chrono::microseconds(1);
    report.current_at = Timestamp(report.time.microseconds() - static_cast<std::uint64_t>(behind));
  }
  auto outcome = ledger_.execute(kv::ReportProgress{*replicator_, report.encode()});
  lock.unlock();
  const client::Outcome logged = outcome.get();
  if (logged.ok()) return {};
  lock.lock();
  if (logged.code == ErrorCode::compare_failed) replicator_.reset();
  return logged.error();
}

}  // namespace paxledger::mirror
