#include "servers/zeromq/workers/queue_record.hpp"

#include "base/invariant.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::size_t kFinishedPagesAtOnceMax = 500;
constexpr std::size_t kFinishedSpansAtOnceMax = 20'000;
constexpr std::string_view kKilledWorkersError =
    R"("its PULL worker ended each time that it got this job alone")";

}  // namespace

QueueRecord::QueueRecord(kv::GroupKeys group, Revision id, std::string holder)
    : group_(std::move(group)), keys_(group_, id), holder_(std::move(holder)) {}

void QueueRecord::subtract(const JobSpan& span) {
  const std::uint64_t unreceived =
      span.state == JobSpan::State::unreceived ? span.numbers.size() : 0;
  invariant(span.bytes <= summary_.bytes && unreceived <= summary_.unreceived,
            "a job leaves a queue once");
  summary_.bytes -= span.bytes;
  summary_.unreceived -= unreceived;
}

void QueueRecord::note(const JobProgress& progress) {
  invariant(progress.received <= summary_.unreceived, "a job has one first receipt");
  summary_.unreceived -= progress.received;
  has_new_counts_ = has_new_counts_ || progress.received > 0;
  for (const JobSpan& span : progress.finished.spans()) {
    if (span.state == JobSpan::State::given_back) continue;
    subtract(span);
    finished_.push_back(span);
  }
  for (const JobSpan& span : progress.dead.spans()) {
    subtract(span);
    dead_.push_back(span);
  }
}

bool QueueRecord::has_changes() const {
  return has_new_counts_ || !finished_.empty() || !dead_.empty() || pages_.changed_count() > 0;
}

std::string QueueRecord::begin_write(JobList added, LeaseId lease) {
  for (std::size_t count = 0; !finished_.empty() && count < kFinishedSpansAtOnceMax &&
                              pages_.changed_count() < kFinishedPagesAtOnceMax;
       ++count) {
    pages_.remove(finished_.pop_front().numbers);
  }
  for (const JobSpan& span : added.spans()) pages_.add(span.numbers);
  summary_.bytes += added.bytes();
  summary_.unreceived += added.size();
  ++summary_.serial;
  has_new_counts_ = false;
  write_ = {std::move(added), lease, summary_.encode(), dead_.size()};

  using Target = kv::Condition::Target;
  kv::TransactionWriter writer;
  if (stored_summary_) {
    writer.when({.target = Target::value, .keys = {keys_.summary}, .value = *stored_summary_});
  } else {
    writer.when({.target = Target::count, .keys = {keys_.summary}});
  }
  writer.then({kv::Step::Kind::put, {keys_.summary}, write_.summary});
  if (lease != lease_) {
    writer.then(
        {.kind = kv::Step::Kind::put, .keys = {keys_.holder}, .value = holder_, .lease = lease});
  }
  for (JobList dead = dead_; !dead.empty();) {
    const JobSpan job = dead.pop_front(1);
    pages_.remove(job.numbers);
    writer.then({kv::Step::Kind::put,
                 {kv::with_number(group_.dead_prefix(), job.numbers.first)},
                 kv::attempts_value(job.strikes, kKilledWorkersError)});
  }
  pages_.write_changes(writer, keys_.page_prefix);
  return writer.encode();
}

QueueRecord::Written QueueRecord::judge(std::optional<std::string_view> summary) const {
  if (summary == write_.summary) return Written::yes;
  return summary == stored_summary_ ? Written::no : Written::never;
}

void QueueRecord::end_write(bool has_succeeded) {
  if (has_succeeded) {
    pages_.note_stored();
    stored_summary_ = write_.summary;
    lease_ = write_.lease;
    JobList buried;
    dead_.move_front_to(buried, write_.dead_count);
    return;
  }
  has_new_counts_ = true;
  write_.lease = lease_;
  for (const JobSpan& span : write_.added.spans()) {
    subtract(span);
    pages_.remove(span.numbers);
  }
}

}  // namespace paxledger::zeromq
