// Connects the upkeep (servers/node/storage/upkeep_host.hpp) with the replica, the peers and the
// clients.

#include <algorithm>
#include <charconv>

#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "servers/node/node.hpp"

namespace paxledger::node {
namespace {

Result<Height> height_argument_of(const wire::AdminRequest& request) {
  const std::string_view text = request.argument;
  std::uint64_t height = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), height);
  if (error == std::errc{} && end == text.data() + text.size()) return Height(height);
  return Error{ErrorCode::bad_request, "the argument of " + request.action + " is a height"};
}

}  // namespace

void Node::tick_upkeep() {
  if (is_deleted_) return announce_no_holdings();
  if (!upkeep_link_.ticks.is_look_due(now_)) return;

  auto situation = upkeep::Situation::without_pin(*replica_, now_, os::wall_now());
  if (!upkeep_link_.ticks.take_tick(situation, now_)) return;
  situation.find_pin(*replica_);
  if (now_ < upkeep_link_.asked_until) situation.asked_first = upkeep_link_.asked_first;
  if (!room_.reported.full) room_.urgent_first = Height(0);
  situation.urgent_first = room_.urgent_first;
  // During a restore, its user would wait for that work.
  if (configuration_.is_incomplete()) situation.may_compress = false;
  follow_growth(situation.mark);
  if (node_list_.keeper) node_list_.keeper->retry_store();
  storage_->upkeep().tick(std::move(situation));
}

void Node::follow_growth(const kv::PruneMark& mark) {
  constexpr std::uint64_t kUsualLagMax = 64;
  const upkeep::Status status = storage_->upkeep().status();
  // Neither a pruning nor a copy of old blocks says anything about the future.
  if (mark.asked_at > status.pruned || status.copied_percent) room_.growth.restart();
  const auto is_ahead = [this](const engine::PeerStatus& peer) {
    return peer.head.height > height().plus(kUsualLagMax);
  };
  room_.growth.add(now_,
                   {status.plain_bytes, status.block_bytes, status.index_bytes, status.free_bytes},
                   std::ranges::any_of(replica_->status(now_).peers, is_ahead));
}

// Prunes without a logged command. That is allowed only on a full disk, which cannot log one.
void Node::prune_urgently(net::ConnectionId connection, const wire::AdminRequest& request) {
  const Result<Height> first = height_argument_of(request);
  if (!first) return service_->refuse(connection, request.id, first.error());
  if (!room_.reported.full) {
    return service_->refuse(
        connection, request.id,
        {ErrorCode::compare_failed, "the disk has room: log the command prune"});
  }
  if (std::exchange(room_.urgent_first, *first) != *first) {
    logging::warn("was told to free its full disk by pruning the blocks below {}", first->value());
  }
  answer_json(connection, request.id, "{}");
}

// The wish reaches the leader through the upkeep. It ends by itself if `prune` is interrupted.
void Node::carry_for_prune(net::ConnectionId connection, const wire::AdminRequest& request) {
  constexpr std::chrono::seconds kWishLifetime{5};
  const Result<Height> first = height_argument_of(request);
  if (!first) return service_->refuse(connection, request.id, first.error());
  const Height next = height().next();
  const Height pin = replica_->applied().store().runs().pin().value_or(next);
  if (pin < *first && *first <= next) {
    if (std::exchange(upkeep_link_.asked_first, *first) != *first)
      upkeep_link_.ticks.set_next_tick(now_);
    upkeep_link_.asked_until = now_ + kWishLifetime;
  }
  answer_json(connection, request.id, pin >= *first ? R"({"done":true})" : R"({"done":false})");
}

void Node::note_backup(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (upkeep_link_.notes_backup) return answer_json(connection, request.id, "{}");
  if (const auto key = service_->add_pending({connection, request.id, false})) {
    upkeep_link_.notes_backup = true;
    storage_->upkeep().note_backup(*key, os::wall_now());
  }
}

void Node::take(BackupNoted& event, engine::Output& /*out*/) {
  upkeep_link_.notes_backup = false;
  const auto request = service_->take_pending(event.request);
  if (request) answer_json(request->connection, request->id, "{}");
}

void Node::take(UpkeepSends& event, engine::Output& out) {
  if (is_deleted_) return;
  if (std::ranges::count(configuration_.node_ids(), event.envelope.to) == 0) return;
  out.send_now.push_back(std::move(event.envelope));
}

void Node::take(UpkeepTells& event, engine::Output& out) {
  if (std::holds_alternative<engine::SnapshotsChanged>(event.input))
    upkeep_link_.ticks.set_next_tick(now_);
  replica_->step(std::move(event.input), now_, out);
}

void Node::take(StateWanted& /*event*/, engine::Output& /*out*/) {
  upkeep_link_.wants_state = true;
}

void Node::take(MemoryCorrupt& /*event*/, engine::Output& /*out*/) {
  repairs_.wanted = {.reason = "its memory is corrupt: the state no longer matches its hashes",
                     .kind = RepairRequest::Kind::state};
}

}  // namespace paxledger::node
