// Repair of damaged or diverged history: quarantines it, reads the directory again, and starts a
// new replica, which fetches the missing blocks from its peers. A wrong state is rebuilt, and a
// peer's snapshot is installed, in the same way.
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <future>
#include <utility>

#include "node/exit_codes.hpp"
#include "node/node.hpp"

namespace paxledger::node {
namespace {

using std::chrono::seconds;

// A repair that follows another within this time was not enough.
constexpr Duration kRepairsInARow = seconds(60);

}  // namespace

Height Node::repair_from(Height at) {
  // The height at which the chains diverge is unknown. Start with the block that is known to
  // differ; each further attempt goes back sixteen times as far.
  if (!last_repair_ || now_ - *last_repair_ > kRepairsInARow) repairs_in_a_row_ = 0;
  const std::uint64_t back = repairs_in_a_row_ == 0 ? 0
                                                    : std::uint64_t{1} << std::min<std::uint64_t>(
                                                          4 * repairs_in_a_row_, 62);
  ++repairs_in_a_row_;
  const std::uint64_t newest = std::min(at, height()).value();
  return Height(newest > back ? std::max<std::uint64_t>(newest - back, 1) : 1);
}

void Node::repair(const RepairRequest& request) {
  if (request.kind == RepairRequest::Kind::install) {
    spdlog::info("{}", request.reason);
  } else if (request.kind == RepairRequest::Kind::state) {
    spdlog::error("rebuilding the state from the disk: {}", request.reason);
  } else if (configuration_.nodes.size() == 1) {
    return spdlog::error("cannot repair without peers: {}{}", request.reason, request.place);
  } else {
    spdlog::error("repairing history from peers: {}{}", request.reason, request.place);
    last_repair_ = now_;
  }
  block_reads_ = BlockReads();
  local_reads_ = ReadQueue(kLocalReadBytes);
  linearizable_reads_ = ReadQueue(kLinearizableReadBytes);
  verifications_under_way_ = 0;
  fail_pending(ErrorCode::timeout, ErrorCode::repairing, "the node is repairing its history");
  flush_replies();

  Height known = height();
  if (request.kind == RepairRequest::Kind::install)
    known = std::max(known, replica_->status(now_).repair_through);
  reopened_ =
      std::async(std::launch::async, &Node::reopen, this, std::move(storage_), request, known);
}

// Runs in its own thread. The node had the blocks up to `known`.
std::variant<NodeStorage::Opened, StartFailure> Node::reopen(std::unique_ptr<NodeStorage> old,
                                                             const RepairRequest& request,
                                                             Height known) {
  const bool of_blocks = request.kind == RepairRequest::Kind::blocks;
  if (request.first) old->snapshots().quarantine_from(*request.first);
  if (of_blocks && request.first && *request.first <= known) old->quarantine_from(*request.first);
  old.reset();
  auto opened = NodeStorage::open(disk_, configuration_, self_, storage::OpenMode::open,
                                  log_durable_event_, *events_, of_blocks && !request.first);
  auto* found = std::get_if<NodeStorage::Opened>(&opened);
  if (found == nullptr) return opened;
  engine::Recovered& recovered = found->recovered;
  recovered.repair_through = std::max(recovered.repair_through, known);
  if (request.kind == RepairRequest::Kind::state) recovered.applied.check_state();
  if (request.kind != RepairRequest::Kind::install) {
    std::string& damage = recovered.damage;
    damage = request.reason + (damage.empty() ? request.place : "; " + damage);
  }
  return opened;
}

void Node::poll_while_reopening(const Ready& ready) {
  const bool done = reopened_.wait_for(seconds(0)) == std::future_status::ready;
  if (ready.log_durable) log_durable_event_.clear();
  // Drop the other events: they are about the old history.
  for (Event& event : events_->take_all()) {
    if (auto* wanted = std::get_if<ReportWanted>(&event)) take(*wanted);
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
    spdlog::critical("cannot open the data directory after a repair: {}", failure->message);
    spdlog::shutdown();
    ::_exit(failure->exit_code);
  }
  start_replica(std::move(std::get<NodeStorage::Opened>(opened)));
}

}  // namespace paxledger::node
