#include "tools/cli/load/load_tally.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::cli {

using std::chrono::microseconds;

void Latencies::add(Duration latency) {
  const auto exact = std::chrono::duration_cast<microseconds>(latency).count();
  const auto value = static_cast<std::uint64_t>(std::max<std::int64_t>(exact, 0));
  std::uint64_t unit = 1;
  while (value / unit >= 1000) unit *= 10;
  ++counts_[(value + unit - 1) / unit * unit];
  ++count_;
}

Duration Latencies::mean() const {
  std::uint64_t sum = 0;
  for (const auto& [latency, count] : counts_) sum += latency * count;
  return microseconds(count_ == 0 ? 0 : sum / count_);
}

Duration Latencies::percentile(double fraction) const {
  std::uint64_t seen = 0;
  for (const auto& [latency, count] : counts_) {
    seen += count;
    if (static_cast<double>(seen) >= fraction * static_cast<double>(count_)) {
      return microseconds(latency);
    }
  }
  return Duration::zero();
}

std::uint64_t LoadCounts::failed() const {
  std::uint64_t failed = 0;
  for (const auto& [code, count] : errors) failed += count;
  return failed;
}

double LoadResult::per_second() const {
  const double seconds = std::chrono::duration<double>(measured).count();
  return seconds > 0 ? static_cast<double>(counts.completed - completed_late) / seconds : 0;
}

bool LoadResult::all_completed() const {
  return counts.failed() == 0 && counts.unfinished == 0 && warm_up.failed() == 0;
}

ExitCode LoadResult::exit_code() const {
  if (all_completed()) return counts.completed > 0 ? ExitCode::ok : ExitCode::no_quorum;
  std::map<ErrorCode, std::uint64_t> errors = counts.errors;
  for (const auto& [code, count] : warm_up.errors) errors[code] += count;
  if (counts.unfinished > 0 || errors.contains(ErrorCode::timeout)) return ExitCode::timeout;
  const auto most =
      std::max_element(errors.begin(), errors.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  return exit_code_of(most->first);
}

LoadTally::LoadTally(Instant begin, Instant measured_from, Instant end)
    : begin_(begin), measured_from_(measured_from), end_(end) {}

LoadTally::RequestIndex LoadTally::begin(Instant due) {
  ++measured_.begun;  // end() corrects this if the request ends in the warm-up
  if (free_.empty()) {
    requests_.push_back({true, due});
    return requests_.size() - 1;
  }
  const RequestIndex index = free_.back();
  free_.pop_back();
  requests_[index] = {true, due};
  return index;
}

void LoadTally::end(RequestIndex index, Instant now, ErrorCode code) {
  invariant(index < requests_.size() && requests_[index].under_way, "a request ends once");
  requests_[index].under_way = false;
  free_.push_back(index);
  const Duration latency = now - requests_[index].due;
  const bool completed = code == ErrorCode::ok || code == ErrorCode::not_found;
  const bool measured = now >= measured_from_;
  if (completed) {
    Since& since = measured ? measured_since_ : warm_up_since_;
    ++since.completed;
    since.slowest = std::max(since.slowest, latency);
  }
  if (!measured) {
    --measured_.begun;
    ++warm_up_.begun;
  }
  LoadCounts& counts = measured ? measured_ : warm_up_;
  if (completed) {
    ++counts.completed;
  } else {
    ++counts.errors[code];
  }
  if (!measured) return;
  if (completed && now >= end_) ++completed_late_;
  latency_.add(latency);
}

void LoadTally::check_invariants() const {
  invariant(warm_up_.begun == warm_up_.completed + warm_up_.failed(),
            "the warm-up counts only requests that ended in it");
  invariant(measured_.begun == measured_.completed + measured_.failed() + under_way(),
            "each request has completed, has failed or is under way");
  invariant(latency_.count() == measured_.begun - under_way(), "each measured end has a latency");
}

LoadCounts LoadTally::counts_at(Instant now, const LoadCounts& ended) const {
  LoadCounts counts = ended;
  for (const Request& request : requests_) {
    if (!request.under_way) continue;
    ++counts.unfinished;
    counts.oldest = std::max(counts.oldest, now - request.due);
  }
  return counts;
}

LoadProgress LoadTally::progress(Instant now) {
  check_invariants();
  LoadProgress progress;
  progress.warm_up = now < measured_from_;
  progress.elapsed = now - begin_;
  const Since since = std::exchange(progress.warm_up ? warm_up_since_ : measured_since_, Since());
  progress.completed_since = since.completed;
  progress.slowest_since = since.slowest;
  progress.counts = counts_at(now, progress.warm_up ? warm_up_ : measured_);
  if (progress.warm_up) progress.counts.begun += progress.counts.unfinished;
  return progress;
}

LoadResult LoadTally::result(Instant now) const {
  check_invariants();
  LoadResult result;
  result.measured = end_ - measured_from_;
  result.counts = counts_at(now, measured_);
  result.completed_late = completed_late_;
  result.warm_up = warm_up_;
  result.latency = latency_;
  for (const Request& request : requests_) {
    if (request.under_way) result.latency.add(now - request.due);
  }
  return result;
}

}  // namespace paxledger::cli
