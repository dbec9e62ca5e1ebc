#include "client/history/outage_detector.hpp"

#include <algorithm>
#include <utility>

namespace paxledger::client {

// The first connection starts the mirror, which cannot be late for what comes after its start.
void OutageDetector::add_connection(Timestamp time) {
  if (current_at_ == Timestamp() && time <= gaps_.all.front().ended) current_at_ = time;
}

// The two times of a report come from another clock, so only their distance counts.
void OutageDetector::add_report(const kv::MirrorProgress& report, Timestamp time) {
  etcd_revision_ = report.etcd_revision;
  if (report.current_at == Timestamp()) return;
  has_report_ = true;
  const std::uint64_t behind =
      report.time.microseconds() - std::min(report.current_at, report.time).microseconds();
  current_at_ = Timestamp(time.microseconds() - std::min(behind, time.microseconds()));
}

void OutageDetector::add_revision(Revision revision, Timestamp time) {
  const Revision before(revision.value() - 1);
  const bool is_in_gap = std::ranges::any_of(
      gaps_.all, [&](const kv::Gap& gap) { return gap.after < revision && revision <= gap.until; });
  const bool is_before_start = revision <= start_revision_;
  if (is_in_gap || (!is_before_start && !is_late(time))) return;

  // The revision was made after `earliest`, and before its arrival.
  const Timestamp earliest = is_before_start ? Timestamp() : current_at_;
  const auto may_precede = [&](const kv::Moment& moment) {
    return moment.time && earliest < *moment.time && *moment.time < time;
  };
  const bool is_after_since =
      (since_.revision && revision > *since_.revision) || (since_.time && time > *since_.time);
  const bool is_after_until =
      (until_.revision && revision > *until_.revision) || (until_.time && earliest >= *until_.time);
  if (!is_after_since || is_after_until) return;

  // A large revision comes in several commands.
  std::vector<Outage>& all = found_.all;
  if (all.empty() || all.back().until < before || all.back().is_before_start != is_before_start) {
    all.push_back({.after = before, .is_before_start = is_before_start});
  }
  Outage& outage = all.back();
  outage.until = std::max(outage.until, revision);
  outage.ended = time;
  outage.has_named_time = outage.has_named_time || may_precede(since_) || may_precede(until_);
}

Outages OutageDetector::finish(bool is_cut_short) {
  if (is_cut_short && !found_.all.empty()) {
    Outage& last = found_.all.back();
    const Revision end = last.is_before_start ? start_revision_ : etcd_revision_;
    if (is_late(last.ended) || last.is_before_start) {
      last.until = std::max(last.until, std::min(end, until_.revision.value_or(end)));
    }
  }
  return std::move(found_);
}

}  // namespace paxledger::client
