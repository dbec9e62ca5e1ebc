#include "servers/mirror/replicator.hpp"

#include <fmt/format.h>

#include <random>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "servers/mirror/change_feed.hpp"
#include "servers/mirror/comparison.hpp"
#include "servers/mirror/source.hpp"

namespace paxledger::mirror {
namespace {

// Besides its blocks, a state needs two snapshots.
constexpr std::uint64_t kCopiesOfListing = 3;

Result<void> check_memory(client::Client& ledger, std::uint64_t needed) {
  const client::Outcome answer = ledger.admin("status").get();
  if (!answer.ok()) return answer.error();
  const std::uint64_t limit = client::NodeStatus::parse(answer.value.view()).data_bytes_max;
  if (limit == 0 || needed <= limit) return {};
  return Error{ErrorCode::too_large,
               fmt::format("the keys of etcd need {} MiB of memory, and a node allows {} MiB; give "
                           "it more memory or a higher limits.data_bytes",
                           (needed >> 20) + 1, limit >> 20),
               Reason::data_limit};
}

}  // namespace

Replicator::Replicator(etcd::Client& etcd, client::Client& ledger, config::MirrorSettings settings,
                       std::uint32_t name, Log log)
    : etcd_(etcd),
      ledger_(ledger),
      settings_(std::move(settings)),
      name_(name),
      log_(std::move(log)),
      reporter_(ledger),
      pruner_(ledger),
      disks_(ledger, std::bind_front(&Replicator::prune_early, this)) {}

Replicator::~Replicator() {
  reporter_.report_problem({ErrorCode::shutting_down,
                            "its process has ended; start it with `paxledger up`, or its service"});
}

bool Replicator::is_redundant(const kv::MirrorState& mirror) const {
  return mirror.mark && mirror.mark->follower >> 32 != name_ && mirror.progress.problem.empty() &&
         !mirror.progress.is_silent(os::wall_now());
}

Result<client::MirrorView> Replicator::take_over(std::uint64_t cluster_id) {
  number_ = std::uint64_t{name_} << 32 | std::random_device()();
  const kv::MirrorMark mark{cluster_id, number_, etcd_.access().endpoints_text()};
  const client::Outcome taken = ledger_.execute(kv::FollowEtcd{mark.encode()}).get();
  ASSIGN_OR_RETURN(mirror, client::read_mirror(ledger_));
  RETURN_IF_ERROR(check_can_mirror(mirror));
  if (!taken.ok()) return taken.error();
  // The read is a separate request, and finds no mark if the user has lost its rights meanwhile.
  RETURN_IF_ERROR(check_is_mirror(mirror));
  invariant(!mirror.gaps.all.empty(), "the first copy of a mirror counts as a gap");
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
    const auto all = compare_all(etcd_, ledger_, settings_.reserve);
    if (!all && all.error().code != ErrorCode::pruned) return all.error();
    if (!all || all->differences > 0) return contradiction("their keys differ");
  }
  if (!mirror.mark || !is_whole) return false;
  const auto compared = compare_last_changes(etcd_, ledger_, mirror.revision);
  if (!compared && compared.error().code != ErrorCode::pruned) return compared.error();
  return compared && stuck_after_ != mirror.revision;
}

void Replicator::prune_early(const NodeDisk& disk, std::uint64_t awaited_bytes) {
  if (!settings_.prunes_early || reporter_.is_replaced()) return;
  // After a failure, the next measurement tries again, and the reserve holds in any case.
  const auto pruned = pruner_.prune_if_due(disk, awaited_bytes);
  if (!pruned || !*pruned) return;
  log_(fmt::format("the disk of node {} is near its reserve; pruning the history up to {}",
                   disk.status.node, to_utc_text(**pruned)));
}

Result<void> Replicator::check_space(const Listing& listing, RecentRevisions& recent) {
  const std::uint64_t disk_bytes = kCopiesOfListing * listing.disk_bytes();
  RETURN_IF_ERROR(check_memory(ledger_, listing.memory_bytes()));
  RETURN_IF_ERROR(disks_.check_room(disk_bytes));
  if (recent.is_empty()) return {};

  auto fits = check_memory(ledger_, listing.memory_bytes() + recent.extra_memory_bytes());
  if (fits) fits = disks_.check_room(disk_bytes + recent.disk_bytes());
  if (fits) return {};
  Error error = fits.error();
  if (error.code != ErrorCode::too_large && error.code != ErrorCode::disk_full) return error;
  error.message =
      fmt::format("with the revisions since {}, {}", recent.first().value(), error.message);
  if (settings_.since.kind == config::MirrorStart::Kind::revision) {
    error.message += ", or begin later with --since";
    return error;
  }
  log_("copying only the present: " + error.message);
  recent.clear();
  disks_.stop_waiting();
  return {};
}

Result<Revision> Replicator::copy(const client::MirrorView& mirror, Revision etcd_revision) {
  Revision listed = etcd_revision;
  RecentRevisions recent(settings_.reserve, etcd_revision);
  if (!mirror.mark || mirror.gaps.all.front().is_open()) {
    if (settings_.since.kind != config::MirrorStart::Kind::now) log_("reading recent revisions");
    RETURN_IF_ERROR(recent.read(etcd_, settings_.since));
  } else {
    log_(fmt::format("the changes after revision {} cannot be had; this leaves a gap",
                     mirror.revision.value()));
  }
  if (mirror.revision > Revision(0)) {
    // The keys of an interrupted first copy can only be compared with the old state itself. The
    // watch then brings the recent revisions.
    listed = std::max(recent.first(), mirror.revision.next());
    recent.clear();
  }

  log_(fmt::format("copying the keys of etcd at revision {}", listed.value()));
  Listing listing(settings_.reserve);
  RETURN_IF_ERROR(listing.read(etcd_, listed, ledger_, mirror));
  RETURN_IF_ERROR(check_space(listing, recent));
  // A new cluster stays as it is until everything is known to fit.
  if (!mirror.mark) {
    RETURN_IF_ERROR(take_over(etcd_.cluster_id()));
    reporter_.note_etcd_revision(etcd_revision);
    RETURN_IF_ERROR(reporter_.report_following());
  }
  RevisionWriter writer(ledger_, disks_, number_, mirror.revision);
  RETURN_IF_ERROR(listing.write(writer, recent));
  return listed;
}

Result<Revision> Replicator::attempt(Until until) {
  ASSIGN_OR_RETURN(found, client::read_mirror(ledger_));
  RETURN_IF_ERROR(check_can_mirror(found));
  ASSIGN_OR_RETURN(mirror, found.mark ? take_over(found.mark->cluster_id) : found);
  if (until == Until::failure) RETURN_IF_ERROR(disks_.check_room());
  ASSIGN_OR_RETURN(etcd_revision, etcd_.revision());
  etcd_.keep_connection();
  if (mirror.mark && mirror.mark->cluster_id != etcd_.cluster_id()) {
    return Error{ErrorCode::configuration, "this cluster has become the mirror of another etcd"};
  }
  reporter_.note_etcd_revision(etcd_revision);
  ASSIGN_OR_RETURN(can_watch, check_past(mirror, etcd_revision));
  RETURN_IF_ERROR(reporter_.report_following());
  const bool must_copy = !can_watch && etcd_revision > mirror.revision;
  ASSIGN_OR_RETURN(reached, must_copy ? copy(mirror, etcd_revision) : mirror.revision);

  invariant(reached >= mirror.revision && reached <= etcd_revision,
            "a copy moves the mirror forward, and not beyond etcd");
  RevisionWriter writer(ledger_, disks_, number_, reached);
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
