#include "servers/node/http/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <nlohmann/json.hpp>

#include "base/json/text.hpp"
#include "network/wire/peer/peer_messages.hpp"
#include "servers/node/http/hole_names.hpp"

namespace paxledger::node {
namespace {

// In blocks. A few lost messages should not take a node out of service.
constexpr std::uint64_t kReadyLagMax = 64;

using Json = nlohmann::ordered_json;

std::int64_t milliseconds_in(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

std::string dump(const Json& json) {
  // Bytes that are no UTF-8 (of a key in a text for people) become U+FFFD instead of an exception.
  return json::to_text(json);
}

Json sent_json(const Report& report, NodeId peer) {
  Json json = Json::object();
  const auto sent = report.messages_sent.find(peer);
  if (sent == report.messages_sent.end()) return json;
  for (std::size_t type = 0; type < sent->second.size(); ++type) {
    if (sent->second[type] != 0) json[paxos::kMessageNames[type]] = sent->second[type];
  }
  return json;
}

Json topic_upgrade_json(const Report& report) {
  constexpr std::array kStages{"none", "listening", "held", "converting"};
  const TopicUpgrade& upgrade = report.topic_upgrade;
  if (upgrade.stage == TopicUpgrade::Stage::none) return nullptr;
  return {{"stage", kStages.at(static_cast<std::size_t>(upgrade.stage))},
          {"old_clients", report.names_old_clients ? Json(upgrade.old_clients) : Json::array()}};
}

Json versions_json(const paxos::Versions& versions) {
  return {{"program", versions.program.value()},
          {"allowed", versions.allowed.value()},
          {"directory", versions.directory.value()},
          {"cluster", versions.cluster.value()}};
}

Json peer_json(const engine::PeerStatus& peer, const Report& report) {
  const std::uint64_t ours = report.status.head.height.value();
  const std::uint64_t theirs = peer.head.height.value();
  Json json;
  json["node"] = peer.node.value();
  json["heard"] = peer.heard;
  json["silent_ms"] = peer.ever_heard ? Json(milliseconds_in(peer.silent_for)) : Json(nullptr);
  json["height"] = theirs;
  json["head"] = peer.head.hash.hex();
  json["lag"] = ours > theirs ? ours - theirs : 0;
  json["conflicting"] = peer.conflicting;
  json["non_voting"] = peer.non_voting;
  json["disk_full"] = peer.disk_full;
  json["disk_at_reserve"] = peer.disk_at_reserve;
  json["preferred"] = peer.is_preferred;
  json["holdup"] = to_string(peer.holdup);
  json["says_data_is_lost"] = peer.says_data_is_lost;
  json["versions"] = peer.ever_heard ? versions_json(peer.versions) : Json(nullptr);
  json["sent"] = sent_json(report, peer.node);
  return json;
}

Json disk_limit_json(const DiskLimit& limit) {
  return {{"reserve_bytes", limit.reserve_bytes}, {"stop_bytes", limit.stop_bytes}};
}

Json checkpoint_json(const ledger::SignedCheckpoint& record) {
  Json json;
  json["height"] = record.checkpoint.height.value();
  json["chain"] = record.checkpoint.chain.hex();
  json["state"] = record.checkpoint.state.hex();
  for (const auto& signature : record.signatures) json["signers"].push_back(signature.node.value());
  return json;
}

Json time_json(std::optional<Timestamp> time) {
  if (!time) return nullptr;
  return to_utc_text(*time);
}

Json number_json(std::optional<std::uint32_t> number) {
  return number ? Json(*number) : Json(nullptr);
}

Json hole_json(const upkeep::Hole& hole) {
  Json json;
  json["part"] = hole_part_name(hole.part);
  json["state"] = hole_state_name(hole.state);
  json["first"] = hole.first.value();
  json["last"] = hole.last.value();
  json["after"] = time_json(hole.after);
  json["before"] = time_json(hole.before);
  return json;
}

Json scrub_json(const upkeep::Status& status) {
  Json json;
  json["interval_s"] = nullptr;
  if (status.scrub_interval) json["interval_s"] = seconds_of(*status.scrub_interval);
  json["completed"] = time_json(status.scrub_completed);
  json["percent"] = number_json(status.scrub_percent);
  json["error"] = status.scrub_error;
  return json;
}

Json kept_messages_json(const upkeep::Status& status) {
  const upkeep::KeptMessages& messages = status.messages;
  Json json;
  json["state"] = kept_messages_state_name(messages.state);
  json["pin"] = messages.pin ? Json(messages.pin->value()) : Json(nullptr);
  json["lost"] = messages.lost_count;
  json["losses"] = Json::array();
  for (const upkeep::KeptMessages::Loss& loss : messages.losses) {
    json["losses"].push_back({{"topic", loss.topic},
                              {"count", loss.count},
                              {"first", loss.first.value()},
                              {"last", loss.last.value()}});
  }
  json["cleanups"] = status.counters.cleanups;
  json["carried_bytes"] = status.counters.bytes_carried;
  json["carry_obstacle"] = messages.carry_obstacle;
  return json;
}

void add_upkeep(Json& json, const upkeep::Status& status) {
  json["holes"] = Json::array();
  for (const upkeep::Hole& hole : status.holes) json["holes"].push_back(hole_json(hole));
  json["kept_messages"] = kept_messages_json(status);
  json["history_copies"] = number_json(status.copies);
  json["history_since"] = time_json(status.since);
  json["copied_percent"] = number_json(status.copied_percent);
  json["has_last_copy"] = status.has_last_copy;
  json["wrong_peers"] = Json::array();
  for (const NodeId peer : status.wrong_peers) json["wrong_peers"].push_back(peer.value());
  json["snapshot_error"] = status.snapshot_error;
  json["pruning_error"] = status.pruning_error;
  json["repair_error"] = status.repair_error;
  json["scrub"] = scrub_json(status);
  json["last_backup"] = time_json(status.last_backup);
}

Json stalled_threads_json(const std::vector<watchdog::ThreadState>& threads) {
  Json list = Json::array();
  for (const watchdog::ThreadState& thread : threads) {
    if (!thread.is_stalled()) continue;
    list.push_back(
        {{"name", thread.name}, {"wait_ms", thread.wait / std::chrono::milliseconds(1)}});
  }
  return list;
}

Json counters_json(const Report& report) {
  const Counters& counters = report.counters;
  Json json;
  json["commands"] = counters.commands;
  json["reads_linearizable"] = counters.reads_linearizable;
  json["reads_local"] = counters.reads_local;
  json["chain_requests"] = counters.chain_requests;
  json["admin_requests"] = counters.admin_requests;
  json["replies"] = counters.replies;
  json["blocks_applied"] = counters.blocks_applied;
  json["commands_applied"] = counters.commands_applied;
  json["catch_up_blocks_sent"] = counters.catch_up_blocks_sent;
  json["catch_up_blocks_received"] = counters.catch_up_blocks_received;
  json["peer_messages_in"] = counters.peer_messages_in;
  json["peer_messages_out"] = counters.peer_messages_out;
  json["client_messages_in"] = counters.client_messages_in;
  json["client_messages_out"] = counters.client_messages_out;
  json["repairs"] = counters.repairs;
  json["files_repaired"] = report.upkeep.counters.files_repaired;
  json["repair_bytes_fetched"] = report.upkeep.counters.bytes_fetched;
  json["scrub_bytes"] = report.upkeep.counters.bytes_scrubbed;
  json["wake_ups"] = counters.wake_ups;
  json["elections"] = report.status.elections_started;
  json["leader_changes"] = report.status.leader_changes;
  json["log_syncs"] = report.log.syncs;
  json["log_bytes"] = report.log.bytes;
  json["block_bytes"] = report.block_bytes;
  json["bytes_sent"] = report.bytes_sent;
  json["bytes_received"] = report.bytes_received;
  json["dropped"] = report.dropped;
  json["malformed"] = report.malformed;
  json["http_requests"] = report.http_requests;
  json["dropped_log_lines"] = report.dropped_log_lines;
  return json;
}

std::string_view stage_name(engine::QueuedItem::Stage stage) {
  switch (stage) {
    case engine::QueuedItem::Stage::waiting:
      return "waiting";
    case engine::QueuedItem::Stage::queued:
      return "queued";
    case engine::QueuedItem::Stage::in_flight:
      return "in_flight";
    case engine::QueuedItem::Stage::forwarded:
      return "forwarded";
    case engine::QueuedItem::Stage::read:
      break;
  }
  return "read";
}

// Such a node may yet install that snapshot, and neither votes nor serves while it does.
bool is_behind_a_snapshot(const engine::Status& status) {
  return std::ranges::any_of(status.peers, [&status](const engine::PeerStatus& peer) {
    return peer.heard && !peer.conflicting && peer.snapshot > status.head.height;
  });
}

// Returns the node that gets this node's requests: its detour, or else the leader, or kNobody.
NodeId way_to_leader(const engine::Status& status) {
  return status.detour != kNobody ? status.detour : status.leader;
}

// Such a follower hears the leader, but cannot pass writes on or keep up.
bool is_without_data(const engine::Status& status) {
  return std::ranges::any_of(status.peers, [&status](const engine::PeerStatus& peer) {
    const bool is_lossy = peer.holdup == engine::Holdup::lost_data || peer.says_data_is_lost;
    return peer.node == way_to_leader(status) && is_lossy;
  });
}

std::optional<std::string> not_serving_because(const engine::Status& status) {
  if (status.repairing) return "repairing: " + status.repair_reason;
  if (is_without_data(status)) return "no data: the link to the leader loses large packets";
  for (const engine::PeerStatus& peer : status.peers) {
    const bool is_upstream = peer.node == status.leader || peer.node == status.detour;
    if (!is_upstream || peer.head.height <= status.head.height) continue;
    const std::uint64_t lag = peer.head.height.value() - status.head.height.value();
    if (lag > kReadyLagMax || is_behind_a_snapshot(status))
      return "catching up: " + std::to_string(lag) + " blocks behind the leader";
  }
  if (status.awaits_peers && status.hears_quorum) return "starting: waits to hear all other nodes";
  if (way_to_leader(status) != kNobody) return std::nullopt;
  if (status.hears_quorum) return "no leader is known";
  const auto heard = std::count_if(status.peers.begin(), status.peers.end(),
                                   [](const engine::PeerStatus& peer) { return peer.heard; });
  const bool hears_majority = 2 * (heard + 1) > std::ssize(status.peers) + 1;
  return hears_majority ? "no quorum: a majority is heard, but too few of these nodes vote"
                        : "no quorum: a majority is not heard";
}

}  // namespace

// A node without all kept messages serves. But whoever replaces or restarts the nodes in turn waits
// for readiness, and must not take the next copy away.
std::optional<std::string> not_ready_because(const Report& report) {
  using State = upkeep::KeptMessages::State;
  if (auto reason = not_serving_because(report.status)) return reason;
  if (!report.keeps_messages || report.directory_deleted) return std::nullopt;
  const State state = report.upkeep.messages.state;
  if (state == State::unknown) return "starting: checks whether it has all kept messages";
  if (state == State::copying) return "copying: lacks blocks with kept messages";
  return std::nullopt;
}

std::string status_json(const Report& report) {
  const engine::Status& status = report.status;
  Json json;
  json["node"] = status.self.value();
  json["cluster"] = report.cluster;
  json["role"] = to_string(status.role);
  json["leader"] = status.leader.value();
  json["detour"] = status.detour.value();
  json["ballot"] = paxos::to_string(status.promised);
  json["chosen"] = status.chosen.value();
  json["height"] = status.head.height.value();
  json["head"] = status.head.hash.hex();
  json["first_block"] = report.first_block.value();
  json["pruned"] = report.pruned.value();
  json["archive"] = report.archive;
  json["history_bytes"] = report.disk.block_bytes;
  json["growth_bytes_per_day"] = report.growth_per_day;
  json["disk_free_bytes"] = report.disk.free_bytes;
  const auto reason = not_ready_because(report);
  json["ready"] = !reason.has_value();
  json["not_ready_reason"] = reason.value_or("");
  json["serving"] = !not_serving_because(status).has_value();
  json["hears_quorum"] = status.hears_quorum;
  json["oldest_proposal_ms"] = milliseconds_in(status.oldest_proposal_age);
  json["writes_stalled"] = status.is_stalled;
  json["epoch"] = status.epoch.value();
  json["voters"] = Json::array();
  for (const NodeId voter : status.voters) json["voters"].push_back(voter.value());
  json["non_voting"] = status.non_voting;
  json["preferred"] = status.is_preferred;
  json["awaits_peers"] = status.awaits_peers;
  json["repairing"] = status.repairing;
  json["repair_reason"] = status.repair_reason;
  json["damage"] = report.damage;
  json["derives_history"] = report.derives_history;
  add_upkeep(json, report.upkeep);
  json["directory_deleted"] = report.directory_deleted;
  json["disk_full"] = status.disk_full;
  json["disk_at_reserve"] = status.disk_at_reserve;
  json["disk_reserve"] = disk_limit_json(report.disk_reserve);
  json["disk_stalled"] = report.log.is_disk_stalled();
  json["disk_slow"] = status.disk_slow;
  json["disk_wait_ms"] = milliseconds_in(report.log.disk_wait);
  json["stalled_threads"] = stalled_threads_json(report.threads);
  json["log_sync"] = {{"seconds", report.log.seconds_total}, {"buckets", Json::array()}};
  for (const auto& bucket : report.log.latencies) {
    json["log_sync"]["buckets"].push_back({bucket.seconds, bucket.count});
  }
  json["lost_writes"] = nullptr;
  if (const Height through = report.lost_writes.through; through > Height(0)) {
    json["lost_writes"] = {{"height", through.value()}};
  }
  json["checkpoint"] = status.checkpoint ? checkpoint_json(*status.checkpoint) : Json(nullptr);
  json["snapshot"] = status.snapshot.value();
  json["signing_key"] = report.signing_key;
  json["revision"] = status.revision.value();
  json["keys"] = status.keys;
  json["sessions"] = status.sessions;
  json["leases"] = status.leases;
  json["watches"] = status.watches;
  json["data_bytes"] = status.data_bytes;
  json["data_bytes_max"] = status.data_bytes_max;
  json["data_limit_node"] = status.data_limit_node.value();
  json["data_full"] = status.data_full;
  json["message_bytes"] = status.message_bytes;
  json["message_bytes_max"] = status.message_bytes_max;
  json["message_limit_node"] = status.message_limit_node.value();
  json["queue"] = {{"commands", status.queued_commands},
                   {"bytes", status.queued_bytes},
                   {"in_flight", status.slots_in_flight},
                   {"pending", status.pending_requests}};
  json["uptime_s"] = static_cast<double>(milliseconds_in(report.uptime)) / 1000.0;
  json["cluster_time_us"] = report.cluster_time.value();
  json["pid"] = report.process;
  json["refused_users"] = report.refused_users;
  json["version"] = report.version;
  json["versions"] = versions_json(status.versions);
  json["topic_upgrade"] = topic_upgrade_json(report);
  json["peer_protocol"] = wire::kPeerProtocolVersion;
  json["peers"] = Json::array();
  for (const engine::PeerStatus& peer : status.peers) {
    json["peers"].push_back(peer_json(peer, report));
  }
  if (report.mirror) json["mirror"] = report.mirror->json();
  if (report.mirror_disk) json["mirror_disk"] = disk_limit_json(*report.mirror_disk);
  json["counters"] = counters_json(report);
  return dump(json);
}

std::string queue_json(const std::vector<engine::QueuedItem>& items) {
  Json list = Json::array();
  for (const engine::QueuedItem& item : items) {
    Json json;
    json["stage"] = stage_name(item.stage);
    json["slot"] = item.slot.value();
    json["session"] = item.session.value();
    json["sequence"] = item.sequence.value();
    json["what"] = item.what;
    list.push_back(std::move(json));
  }
  return dump(Json{{"items", std::move(list)}});
}

}  // namespace paxledger::node
