#include "tools/mirror/replicator.hpp"

#include <fmt/format.h>

#include <random>

#include "base/try.hpp"
#include "tools/mirror/change_feed.hpp"
#include "tools/mirror/comparison.hpp"
#include "tools/mirror/listing.hpp"
#include "tools/mirror/source.hpp"

namespace paxledger::mirror {

Replicator::Replicator(etcd::Client& etcd, client::Client& ledger, std::uint32_t name, Log log)
    : etcd_(etcd), ledger_(ledger), name_(name), log_(std::move(log)), reporter_(ledger) {}

Replicator::~Replicator() {
  reporter_.report_problem({ErrorCode::shutting_down,
                            "its process has ended; start it with `paxledger up`, or its service"});
}

bool Replicator::is_redundant(const kv::MirrorState& mirror) const {
  return mirror.mark && mirror.mark->follower >> 32 != name_ && mirror.progress.problem.empty() &&
         !mirror.progress.is_silent(wall_time());
}

Result<client::MirrorView> Replicator::take_over(std::uint64_t cluster_id) {
  number_ = std::uint64_t{name_} << 32 | std::random_device()();
  const kv::MirrorMark mark{cluster_id, number_, etcd_.access().endpoints_text()};
  const client::Outcome taken = ledger_.execute(kv::FollowEtcd{mark.encode()}).get();
  ASSIGN_OR_RETURN(mirror, client::read_mirror(ledger_));
  RETURN_IF_ERROR(check_can_mirror(mirror));
  if (!taken.ok()) return taken.error();
  reporter_.begin(number_, mirror.progress);
  return mirror;
}

Result<bool> Replicator::check_past(const client::MirrorView& mirror, Revision etcd_revision) {
  const bool is_whole = !mirror.gaps.has_open();
  if (etcd_revision < (is_whole ? mirror.revision : mirror.revision.next())) {
    return contradiction(fmt::format("it is at revision {}, and the mirror at {}",
                                     etcd_revision.value(), mirror.revision.value()));
  }
  // Once a difference was found, nothing less than all keys can refute it.
  if (mirror.differs()) {
    const auto all = compare_all(etcd_, ledger_);
    if (!all && all.error().code != ErrorCode::pruned) return all.error();
    if (!all || all->differences > 0) return contradiction("their keys differ");
  }
  if (!mirror.mark || !is_whole) return false;
  const auto compared = compare_last_changes(etcd_, ledger_, mirror.revision);
  if (!compared && compared.error().code != ErrorCode::pruned) return compared.error();
  return compared && stuck_after_ != mirror.revision;
}

Result<void> Replicator::list(const client::MirrorView& mirror, Revision etcd_revision) {
  if (mirror.mark) {
    log_(fmt::format("the changes after revision {} cannot be had; this leaves a gap",
                     mirror.revision.value()));
  }
  log_(fmt::format("copying the keys of etcd at revision {}", etcd_revision.value()));
  Listing listing;
  RETURN_IF_ERROR(listing.read(etcd_, etcd_revision, ledger_, mirror));
  // A new cluster stays as it is until everything is known to fit.
  if (!mirror.mark) RETURN_IF_ERROR(take_over(etcd_.cluster_id()));
  RevisionWriter writer(ledger_, number_, mirror.revision);
  return listing.write(writer);
}

Result<Revision> Replicator::attempt(Until until) {
  ASSIGN_OR_RETURN(found, client::read_mirror(ledger_));
  RETURN_IF_ERROR(check_can_mirror(found));
  ASSIGN_OR_RETURN(mirror, found.mark ? take_over(found.mark->cluster_id) : found);
  ASSIGN_OR_RETURN(etcd_revision, etcd_.revision());
  etcd_.keep_connection();
  if (mirror.mark && mirror.mark->cluster_id != etcd_.cluster_id()) {
    return Error{ErrorCode::configuration, "this cluster has become the mirror of another etcd"};
  }
  reporter_.note_etcd_revision(etcd_revision);
  ASSIGN_OR_RETURN(can_watch, check_past(mirror, etcd_revision));
  reporter_.report_following();
  if (!can_watch && etcd_revision > mirror.revision) RETURN_IF_ERROR(list(mirror, etcd_revision));

  RevisionWriter writer(ledger_, number_, can_watch ? mirror.revision : etcd_revision);
  log_(fmt::format("following etcd after revision {}", writer.sent().value()));
  const Revision last = until == Until::caught_up ? etcd_revision : Revision(UINT64_MAX);
  const auto followed = ChangeFeed(etcd_, writer, reporter_).run(last);
  if (followed) return last;
  if (followed.error().reason == Reason::gap) stuck_after_ = writer.sent();
  return followed.error();
}

Result<Revision> Replicator::follow(Until until) {
  auto reached = attempt(until);
  if (reached) return reached;
  etcd_.disconnect();
  Error error = reached.error();
  if (error.reason == Reason::history_changed) error.message += std::string(". ") + kHowToBeginAnew;
  if (error.code == ErrorCode::compare_failed) {
    error.message = "another process has taken over, or the cluster has a new leader";
  }
  reporter_.report_problem(error);
  return error;
}

}  // namespace paxledger::mirror
