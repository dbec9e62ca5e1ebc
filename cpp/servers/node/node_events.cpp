// Events of the other threads: blocks were read or verified, and the HTTP server wants a report.
#include <unistd.h>

#include <future>
#include <map>
#include <string>
#include <utility>

#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "base/watchdog/watchdog.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "servers/node/clients/admin.hpp"
#include "servers/node/node.hpp"

namespace paxledger::node {
namespace {

void add_drops(std::map<std::string, std::uint64_t>& reasons, const std::string& where,
               const net::DropCounter& drops) {
  for (std::size_t i = 0; i < net::kDropReasons; ++i) {
    const auto reason = static_cast<net::DropReason>(i);
    if (const auto count = drops.of(reason); count > 0) {
      reasons[where + std::string(net::to_string(reason))] += count;
    }
  }
}

void fill_in_from_upkeep(Report& report) {
  const upkeep::Status& upkeep = report.upkeep;
  report.derives_history = upkeep.derives_history;
  report.first_block = upkeep.first_block;
  report.pruned = upkeep.pruned;
  report.disk = {upkeep.plain_bytes, upkeep.block_bytes, upkeep.index_bytes, upkeep.free_bytes};
  report.counters.repairs += upkeep.counters.files_repaired;
  report.counters.snapshots_written += upkeep.counters.snapshots_written;
  report.counters.snapshot_failures += upkeep.counters.snapshot_failures;
  report.counters.pruning_failures += upkeep.counters.pruning_failures;
}

}  // namespace

void Node::take_events(engine::Output& out) {
  for (Event& event : events_->take_all()) {
    if (auto* read = std::get_if<BlocksRead>(&event)) {
      take(*read, out);
    } else if (auto* answered = std::get_if<HistoryAnswered>(&event)) {
      take(*answered);
    } else if (const auto* synced = std::get_if<BlocksDurable>(&event)) {
      replica_->step(engine::BlocksSynced{synced->through}, now_, out);
    } else if (const auto* raised = std::get_if<engine::DirectoryRaised>(&event)) {
      replica_->step(*raised, now_, out);
    } else if (auto* verified = std::get_if<ChainVerified>(&event)) {
      take(*verified);
    } else if (auto* of_upkeep = std::get_if<UpkeepEvent>(&event)) {
      std::visit([&](auto& one) { take(one, out); }, *of_upkeep);
    } else if (auto* state = std::get_if<StateSigned>(&event)) {
      if (state->replica == replicas_started_) replica_->step(std::move(state->result), now_, out);
    } else if (auto* lost = std::get_if<LostWritesChanged>(&event)) {
      take(*lost);
    } else {
      take(std::get<ReportWanted>(event));
    }
  }
}

void Node::log_disk_error(std::string_view what, const Error& error) {
  if (const auto held_back = pacers_.disk_errors.allow(now_)) {
    logging::error("{}: {} ({} more since the last line)", what, error.message, *held_back);
  }
}

void Node::take(BlocksRead& event, engine::Output& out) {
  const bool for_client = event.to == kNobody;
  if (for_client) {
    reads_in_block_thread_.erase(event.request);
    block_reads_.end_for_client();
  } else {
    block_reads_.end_for_peer();
  }
  begin_client_reads();
  const auto request = for_client ? service_->take_pending(event.request) : std::nullopt;
  if (!event.blocks.ok()) {
    const Error& error = event.blocks.error();
    const bool is_pruned = error.code == ErrorCode::pruned;
    if (request) {
      service_->refuse(request->connection, request->id,
                       is_pruned ? error : Error{ErrorCode::repairing, error.message});
    }
    // A peer that meets a hole gets a snapshot, if that is higher; or it asks another node.
    if (!is_pruned && error.code != ErrorCode::repairing && error.code != ErrorCode::damaged) {
      log_disk_error("cannot read a block", error);
    } else if (!for_client && (is_pruned || replica_->status(now_).snapshot >= event.first)) {
      replica_->step(engine::BlocksLoaded{.to = event.to, .first = event.first, .pruned = true},
                     now_, out);
    }
    return;
  }
  if (!for_client) {
    counters_.catch_up_blocks_sent += event.blocks->size();
    replica_->step(engine::BlocksLoaded{event.to, event.first, std::move(*event.blocks)}, now_,
                   out);
  } else if (request && !service_->refuse_unread(request->connection, request->id)) {
    clients_->reply(request->connection,
                    wire::ChainReply{request->id, event.first, height(), std::move(*event.blocks),
                                     std::move(event.outcomes)});
  }
}

// A long read does a bounded step at a time, and queues again so that other reads get their turn.
void Node::take(HistoryAnswered& event) {
  const bool is_wanted = reads_in_block_thread_.erase(event.read.request) > 0;
  block_reads_.end_for_client();
  if (event.is_unfinished() && is_wanted) read_from_disk(event.read);
  begin_client_reads();
  if (event.is_unfinished()) return;
  if (auto* const answer = event.page ? std::get_if<kv::DiffPage>(&*event.page) : nullptr) {
    answer->body = SharedBytes(
        signer_->sign_answer(configuration_.cluster_id, Digest::from(answer->body.view())));
  }
  auto* const places = event.page ? std::get_if<kv::PlacesAnswer>(&*event.page) : nullptr;
  if (places != nullptr && places->count > 0 && places->problem.empty())
    places->note = signer_->sign_answer(configuration_.cluster_id, places->digest);
  service_->answer_from_disk(event.read, std::move(event.page));
}

void Node::take(ChainVerified& event) {
  const engine::Status status = replica_->status(now_);
  const bool intact = event.report.ok() && event.report->intact();
  if (intact && event.while_repairing && !status.repairing) {
    // The repair ended meanwhile and added blocks, so read all blocks.
    storage_->upkeep().verify(event.request, false);
    return;
  }
  --admin_.verifications;
  const auto request = service_->take_pending(event.request);
  if (!event.report.ok()) {
    if (request) {
      const Error& error = event.report.error();
      service_->refuse(request->connection, request->id,
                       Error{ErrorCode::bad_request, "cannot verify: " + error.message});
    }
    return;
  }
  if (request) {
    RepairProgress repair;
    repair.under_way = status.repairing;
    repair.begins = !intact && configuration_.nodes.size() > 1;
    repair.restored = status.head.height;
    repair.reason = status.repair_reason;
    if (status.non_voting || status.repair_through > Height(0)) {
      repair.from = repairs_.first_missing;
      repair.through = status.repair_through;
    }
    const std::vector<upkeep::Hole> holes = storage_->upkeep().status().holes;
    const auto hole = std::ranges::find(holes, upkeep::Hole::State::filling, &upkeep::Hole::state);
    if (intact && !status.repairing && hole != holes.end()) {
      repair.under_way = true;
      repair.reason = "votes and serves, and still fetches a part of its history";
    }
    answer_json(request->connection, request->id, verify_json(*event.report, repair));
  }
}

void Node::sign(engine::StateCopy copy) {
  signer_->sign(std::move(copy), [this, replica = replicas_started_](engine::StateHashed result) {
    const bool taken = events_->push(StateSigned{replica, std::move(result)});
    invariant(taken, "a replica has one state hashed at a time");
  });
}

void Node::take(ReportWanted& event) {
  Report answer = report();
  if (replica_) answer.topics = replica_->applied().store().topics({}).topics;
  report_requests_.answer(event, std::move(answer));
}

std::optional<Report> Node::ask_for_report() {
  // The library owns this thread. It can hang only here, where it asks the disk for its free space.
  const watchdog::WatchedThread watched("http");
  std::optional<Report> answer = report_requests_.ask(*events_);
  if (answer) answer->resources = read_resources(configuration_.node_directory(self_));
  return answer;
}

Report Node::report() const {
  Report report;
  report.cluster = configuration_.cluster;
  report.version = PAXLEDGER_VERSION;
  report.signing_key = signer_->verifier_key();
  report.process = ::getpid();
  report.uptime = now_ - started_;
  report.cluster_time = cluster_time();
  report.status = replica_->status(now_);
  if (is_reopening()) {
    report.status.role = engine::Role::follower;
    report.status.leader = kNobody;
    report.status.repairing = true;
    report.status.non_voting = true;
    report.status.repair_reason =
        repairs_.lost_writes.is_copying
            ? "copying the blocks that the majority lacks, which needs room on the disk"
            : "reading the data directory again";
  }
  report.mirror = MirrorReport::of(replica_->applied().store().tree(), os::wall_now());
  report.lost_writes = repairs_.lost_writes;
  report.topic_upgrade = service_->old_clients().upgrade(replica_->applied().store(), now_);
  if (report.status.repairing) report.damage = repairs_.damage;
  report.counters = counters_;
  const net::PeerTransport& peers = *peers_;
  const net::ClientListener& clients = clients_->listener();
  const auto& peer_traffic = peers.traffic();
  const auto& client_traffic = clients.traffic();
  report.counters.client_messages_in = client_traffic.packets_received;
  report.counters.client_messages_out = client_traffic.packets_sent;
  report.messages_sent = peers.messages_sent();
  report.bytes_sent = peer_traffic.bytes_sent + client_traffic.bytes_sent;
  report.bytes_received = peer_traffic.bytes_received + client_traffic.bytes_received;
  if (storage_) {
    report.log = storage_->log_report();
    report.block_bytes = storage_->block_bytes();
    report.upkeep = storage_->upkeep().status();
    std::string& snapshot_error = report.upkeep.snapshot_error;
    if (snapshot_error.empty()) snapshot_error = upkeep_link_.receive_error;
  } else {
    report.upkeep.counters = upkeep_counters_;
  }
  if (is_deleted_) {
    report.directory_deleted = true;
    // What the upkeep last said about the history no longer holds.
    report.upkeep.holes.clear();
    report.upkeep.copies.reset();
    report.upkeep.since.reset();
    report.upkeep.messages = {};
  }
  fill_in_from_upkeep(report);
  report.keeps_messages = replica_->applied().store().runs().totals().count > 0;
  const bool awaits_first_copy = configuration_.mirror && report.status.revision == Revision(0);
  if (storage_ && (report.mirror || awaits_first_copy)) report.mirror_disk = room_.reserve.limit();
  report.disk_reserve = {room_.reserve.limit().reserve_bytes, room_.reserve.needed_bytes()};
  if (storage_) report.disk.free_bytes = storage_->upkeep().last_free_bytes();
  report.growth_per_day = room_.growth.bytes_per_day();
  report.archive = configuration_.archive_directory(self_).string();
  report.pending_sends = log_writes_.under_way();
  report.client_requests = service_->pending().size();
  report.client_connections = service_->pending().connections();
  report.client_reply_bytes = clients.queued_bytes();
  add_drops(report.dropped, "peer_", peers.drops_out());
  add_drops(report.dropped, "peer_", peers.faults().drops());
  add_drops(report.dropped, "client_", clients.drops_out());
  add_drops(report.malformed, "peer_", peers.drops_in());
  add_drops(report.malformed, "client_", clients.drops_in());
  report.threads = watchdog::threads();
  report.dropped_log_lines = logging::dropped_lines();
  if (http_) report.http_requests = http_->requests();
  if (guard_) report.refused_users = guard_->refused_users();
  return report;
}

}  // namespace paxledger::node
