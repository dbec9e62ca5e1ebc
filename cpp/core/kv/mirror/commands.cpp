// The operations of core/kv/mirror/commands.hpp, except for MirrorRevision.
#include "core/kv/mirror/commands.hpp"

#include <algorithm>

#include "core/kv/mirror/mirror_state.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::kv {
namespace {

constexpr std::size_t kMirrorRecordBytesMax = 4096;

template <class Record>
bool is_encoded(std::string_view value) {
  return value.size() <= kMirrorRecordBytesMax && Record::parse(value).encode() == value;
}

}  // namespace

// --- FollowEtcd ---------------------------------------------------------------------------------

std::string_view FollowEtcd::validate() const {
  return is_encoded<MirrorMark>(mark) ? "" : "expected the id and the endpoints of an etcd";
}

std::string FollowEtcd::text(const TextContext& context) const {
  return "follow the etcd at " + context.show(MirrorMark::parse(mark).endpoints);
}

Fields FollowEtcd::fields() const {
  const MirrorMark parsed = MirrorMark::parse(mark);
  return {{"etcd_cluster", to_hex(numbered_key({}, parsed.cluster_id))},
          {"endpoints", mark.substr(mark.size() - parsed.endpoints.size())}};
}

CommandResult FollowEtcd::run(WriteTransaction& transaction) const {
  MirrorState state = MirrorState::of(transaction.tree());
  const bool fits = state.mark ? state.mark->cluster_id == MirrorMark::parse(mark).cluster_id
                               : transaction.revision() == Revision(0);
  if (!fits) return {ErrorCode::compare_failed, transaction.revision(), {}};
  if (!state.mark) {
    state.gaps.open(Revision(0), Timestamp());
    transaction.put_state(kGapsKey, state.gaps.encode());
    transaction.set_mirroring(Mirroring::within_gap);
    state.progress.current_at = transaction.timestamp();
  }
  state.progress.time = transaction.timestamp();
  transaction.put_state(kProgressKey, state.progress.encode());
  transaction.put_state(kMirrorKey, mark);
  transaction.cut_state(kPartPrefix);
  return {ErrorCode::ok, transaction.revision(), {}};
}

// --- ReportProgress -----------------------------------------------------------------------------

std::string_view ReportProgress::validate() const {
  return is_encoded<MirrorProgress>(progress) ? "" : "expected the progress of a mirror";
}

std::string ReportProgress::text(const TextContext& context) const {
  const MirrorProgress report = MirrorProgress::parse(progress);
  if (!report.problem.empty()) return "report of the mirror: " + context.show(report.problem);
  return "report that etcd is at revision " + std::to_string(report.etcd_revision.value());
}

Fields ReportProgress::fields() const {
  const MirrorProgress report = MirrorProgress::parse(progress);
  return {{"etcd_revision", report.etcd_revision.value()},
          {"diverged", report.has_diverged},
          {"problem", progress.substr(progress.size() - report.problem.size())}};
}

CommandResult ReportProgress::run(WriteTransaction& transaction) const {
  const MirrorState state = MirrorState::of(transaction.tree());
  if (!state.mark || state.mark->follower != follower) {
    return {ErrorCode::compare_failed, transaction.revision(), {}};
  }
  MirrorProgress report = MirrorProgress::parse(progress);
  const std::uint64_t now = transaction.timestamp().microseconds();
  const std::uint64_t behind =
      report.time.microseconds() - std::min(report.current_at, report.time).microseconds();
  const bool is_known = report.current_at != Timestamp();
  report.current_at = is_known ? Timestamp(now - std::min(behind, now)) : state.progress.current_at;
  report.time = transaction.timestamp();
  transaction.put_state(kProgressKey, report.encode());
  return {ErrorCode::ok, transaction.revision(), {}};
}

// --- ReportComparison ---------------------------------------------------------------------------

std::string_view ReportComparison::validate() const {
  return is_encoded<MirrorComparison>(comparison) ? "" : "expected the result of a comparison";
}

std::string ReportComparison::text(const TextContext& /*context*/) const {
  const MirrorComparison report = MirrorComparison::parse(comparison);
  return "report that " + std::to_string(report.differences) + " of " +
         std::to_string(report.keys) + " keys differ from etcd at revision " +
         std::to_string(report.revision.value());
}

Fields ReportComparison::fields() const {
  const MirrorComparison report = MirrorComparison::parse(comparison);
  return {{"revision", report.revision.value()},
          {"compared", report.keys},
          {"differences", report.differences}};
}

CommandResult ReportComparison::run(WriteTransaction& transaction) const {
  if (!transaction.is_mirror()) return {ErrorCode::compare_failed, transaction.revision(), {}};
  MirrorComparison report = MirrorComparison::parse(comparison);
  report.time = transaction.timestamp();
  transaction.put_state(kComparisonKey, report.encode());
  return {ErrorCode::ok, transaction.revision(), {}};
}

// --- PromoteMirror ------------------------------------------------------------------------------

std::string PromoteMirror::text(const TextContext& /*context*/) const {
  return "promote the mirror at revision " + std::to_string(revision.value());
}

Fields PromoteMirror::fields() const {
  return {{"revision", revision.value()}};
}

CommandResult PromoteMirror::run(WriteTransaction& transaction) const {
  if (transaction.mirroring() != Mirroring::whole || transaction.revision() != revision) {
    return {ErrorCode::compare_failed, transaction.revision(), {}};
  }
  const std::vector<LeaseId> missing = transaction.missing_leases();
  if (const auto refusal = transaction.check_new_leases(missing.size())) {
    return CommandResult::of(*refusal);
  }
  for (const LeaseId id : missing) transaction.adopt_lease(id, kUnknownLeaseMilliseconds);
  for (const auto key : {kMirrorKey, kProgressKey, kComparisonKey}) transaction.remove_state(key);
  transaction.cut_state(kPartPrefix);
  transaction.set_mirroring(Mirroring::off);
  return {ErrorCode::ok, revision, {}};
}

}  // namespace paxledger::kv
