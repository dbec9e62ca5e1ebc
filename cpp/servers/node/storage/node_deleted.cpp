// What a node does after its data directory or its log was deleted
// (disk/storage/disk/guarded_disk.hpp).
//
// Its memory may hold the last copy of the state, so it stays up for a backup. The replica sees a
// full disk. The upkeep gets no more input, and the storage is never opened again.

#include <algorithm>
#include <array>
#include <thread>

#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "disk/upkeep/peers/messages.hpp"
#include "servers/node/clock.hpp"
#include "servers/node/node.hpp"

namespace paxledger::node {
namespace {

constexpr std::string_view kDeletedAdvice =
    "the data directory or the log was deleted or moved, so the node stores nothing; run "
    "`paxledger backup` before you stop any node";

}  // namespace

void Node::notice_deletion() {
  if (is_deleted_ || !disk_.is_deleted()) return;
  is_deleted_ = true;
  upkeep_link_.ticks.set_next_tick(now_);
  logging::critical("{}: {}", configuration_.node_directory(self_).string(), kDeletedAdvice);
}

// A recursive removal may take another folder well before it reaches the log.
bool Node::failure_is_deletion() {
  using namespace std::chrono_literals;
  const storage::DirectoryPaths paths{configuration_.node_directory(self_).string()};
  const auto is_missing = [this](const std::string& path) {
    const auto exists = disk_.exists(path);
    return exists && !*exists;
  };
  const std::array folders{paths.blocks(), paths.history(), paths.snapshots()};
  const Instant deadline = monotonic_now() + (std::ranges::any_of(folders, is_missing) ? 10s : 0s);
  while (!disk_.check_deleted() && monotonic_now() < deadline) std::this_thread::sleep_for(50ms);
  return disk_.is_deleted();
}

// Otherwise the peers would count this node as a copy of the history.
void Node::announce_no_holdings() {
  if (now_ < upkeep_link_.ticks.next_tick()) return;
  upkeep_link_.ticks.set_next_tick(now_ + upkeep::Options().tick);
  const SharedBytes nothing =
      upkeep::encode_message(upkeep::Holdings{.first_block = storage::kHeightMax,
                                              .first_indexed = storage::kHeightMax,
                                              .is_catching_up = true});
  const auto situation = upkeep::Situation::of(*replica_, now_, os::wall_now());
  std::vector<paxos::Envelope> messages;
  for (const upkeep::Situation::Peer& peer : situation.peers) {
    if (!peer.is_heard) continue;
    messages.push_back({peer.node, paxos::UpkeepMessage{0, false, nothing}});
  }
  post(std::move(messages));
}

bool Node::answer_without_files(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (request.action == "verify") {
    storage::VerifyReport found;
    found.problems.push_back({.text = std::string(kDeletedAdvice)});
    answer_json(connection, request.id, verify_json(found, {}));
  } else if (request.action == "backup") {
    answer_json(connection, request.id, "{}");
  } else if (request.action == "prune" || request.action == "carry" ||
             request.action == "history") {
    service_->refuse(connection, request.id, {ErrorCode::bad_request, std::string(kDeletedAdvice)});
  } else {
    return false;
  }
  return true;
}

}  // namespace paxledger::node
