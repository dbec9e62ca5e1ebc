// Repair of diverged history: quarantines it, reads the directory again, and starts a
// new replica, which fetches the missing blocks from its peers. A wrong state is rebuilt, and a
// peer's snapshot is installed, in the same way. Damage needs none of this: the upkeep repairs it
// in place.
#include <unistd.h>

#include <algorithm>
#include <future>
#include <utility>

#include "base/logging/log.hpp"
#include "base/watchdog/watchdog.hpp"
#include "servers/node/exit_codes.hpp"
#include "servers/node/node.hpp"

namespace paxledger::node {
namespace {

using std::chrono::seconds;

// Reading the directory includes hashing the whole state in one step.
constexpr std::chrono::minutes kReopeningLimit{5};

// Tells whether a majority of the voters has another history that is shorter than this node's. The
// node would wait for blocks that do not exist, and its log would offer the lost writes to the next
// leader. As a new incarnation it has neither, and that majority can make it a voter again.
bool is_ahead_of_majority(const engine::Status& status) {
  const auto shorter = std::ranges::count_if(status.peers, [&](const engine::PeerStatus& peer) {
    return peer.heard && peer.conflicting && !peer.non_voting &&
           peer.head.height < status.head.height &&
           std::ranges::count(status.voters, peer.node) > 0;
  });
  return 2 * shorter > std::ssize(status.voters);
}

}  // namespace

void Node::repair(RepairRequest request) {
  if (disk_.is_deleted()) {
    return log_disk_error("cannot reopen a deleted directory", {ErrorCode::io, request.reason});
  }
  if (request.kind == RepairRequest::Kind::install) {
    logging::info("{}", request.reason);
  } else if (request.kind == RepairRequest::Kind::outdated) {
    logging::warn("{}", request.reason);
  } else if (request.kind == RepairRequest::Kind::state) {
    logging::error("rebuilding the state from the disk: {}", request.reason);
  } else if (configuration_.nodes.size() == 1) {
    return logging::error("cannot repair without peers: {}", request.reason);
  } else {
    logging::error("repairing history from peers: {}", request.reason);
    repairs_.divergence.note_repair(now_);
    if (request.first) {
      repairs_.lost_writes.through = std::max(repairs_.lost_writes.through, height());
      repairs_.lost_writes.is_copying = true;
      request.starts_over = is_ahead_of_majority(replica_->status(now_));
    }
  }
  upkeep_counters_ = storage_->upkeep().status().counters;
  block_reads_ = BlockReads();
  reads_in_block_thread_.clear();
  admin_.verifications = 0;
  service_->fail_all(ErrorCode::timeout, ErrorCode::repairing, "the node is repairing its history");
  flush_replies();

  Height known = height();
  if (request.kind == RepairRequest::Kind::install)
    known = std::max(known, replica_->status(now_).repair_through);
  reopened_ = std::async(std::launch::async, &Node::reopen, this, std::move(storage_),
                         std::move(request), known);
}

// Runs in its own thread. The node had the blocks up to `known`.
std::variant<NodeStorage::Opened, StartFailure> Node::reopen(std::unique_ptr<NodeStorage> old,
                                                             const RepairRequest& request,
                                                             Height known) {
  const watchdog::WatchedThread watched("reopening", kReopeningLimit);
  const bool of_blocks = request.kind == RepairRequest::Kind::blocks;
  // Copy them first, so that no crash leaves the blocks only in the quarantine, which has a limit.
  if (of_blocks && request.first) old->keep_as_lost(*request.first);
  if (request.first) old->quarantine_snapshots_from(*request.first);
  if (of_blocks && request.first && *request.first <= known) old->quarantine_from(*request.first);
  if (request.starts_over) {
    if (of_blocks) {
      logging::warn(
          "the majority has fewer blocks; votes once the leader has made it a voter again");
    }
    old->start_over();
    known = Height(0);
  }
  old.reset();
  auto opened = NodeStorage::open(
      disk_, configuration_, self_, storage::OpenMode::open, log_durable_event_, *events_,
      upkeep_counters_, [this] { return failure_is_deletion(); }, archive_disk_.get());
  auto* found = std::get_if<NodeStorage::Opened>(&opened);
  if (found == nullptr) return opened;
  engine::Recovered& recovered = found->recovered;
  recovered.repair_through = std::max(recovered.repair_through, known);
  if (request.kind == RepairRequest::Kind::state) recovered.applied.check_state();
  if (of_blocks || request.kind == RepairRequest::Kind::state) {
    std::string& damage = recovered.damage;
    damage = request.reason + (damage.empty() ? "" : "; " + damage);
  }
  return opened;
}

void Node::poll_while_reopening(const Ready& ready) {
  const bool done = reopened_.wait_for(seconds(0)) == std::future_status::ready;
  if (ready.log_durable) log_durable_event_.clear();
  // Drop the other events: they are about the old history.
  for (Event& event : events_->take_all()) {
    if (auto* wanted = std::get_if<ReportWanted>(&event)) take(*wanted);
    if (auto* lost = std::get_if<LostWritesChanged>(&event)) take(*lost);
  }
  engine::Output none;
  if (ready.peers) drain_peers(none);
  if (ready.clients) drain_clients(none);
  flush_replies();
  if (done) finish_reopening();
}

void Node::finish_reopening() {
  auto opened = reopened_.get();
  if (const auto* failure = std::get_if<StartFailure>(&opened)) {
    logging::critical("cannot open the data directory after a repair: {}", failure->message);
    logging::flush();
    ::_exit(failure->exit_code);
  }
  start_replica(std::move(std::get<NodeStorage::Opened>(opened)));
}

void Node::dismiss_lost_writes(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (repairs_.lost_writes.is_dismissing) {
    return service_->refuse(connection, request.id,
                            {ErrorCode::overloaded, "a dismissal is under way"});
  }
  if (const auto key = service_->add_pending({connection, request.id, true})) {
    repairs_.lost_writes.is_dismissing = true;
    storage_->dismiss_lost(*key);
  }
}

void Node::take(LostWritesChanged& event) {
  const Height before = std::exchange(repairs_.lost_writes.through, event.through);
  if (!event.dismissal) {
    if (!std::exchange(repairs_.lost_writes.is_copying, false) && event.through == before) return;
    return logging::error(
        "writes may have been lost: this node had blocks up to height {} that the majority lacks. "
        "Either other nodes were put back to an older state, or the blocks of this node were "
        "forged. `paxledger lost show` lists them",
        event.through.value());
  }
  repairs_.lost_writes.is_dismissing = false;
  const bool had_any = before > Height(0);
  if (event.dismissed && had_any) logging::warn("dismissed the blocks that the majority lacks");
  const auto request = service_->take_pending(*event.dismissal);
  if (!request) return;
  if (!event.dismissed) {
    return service_->refuse(
        request->connection, request->id,
        {ErrorCode::bad_request, "cannot dismiss: " + event.dismissed.error().message});
  }
  answer_json(request->connection, request->id,
              had_any ? R"({"dismissed":true})" : R"({"dismissed":false})");
}

}  // namespace paxledger::node
