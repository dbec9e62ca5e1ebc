// Passes requests to the ClientService, and serves those for blocks and administration.

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>

#include "base/logging/log.hpp"
#include "base/os/wall_clock.hpp"
#include "base/watchdog/watchdog.hpp"
#include "network/wire/client/client_codec.hpp"
#include "servers/node/clients/admin.hpp"
#include "servers/node/clients/backup_messages.hpp"
#include "servers/node/clients/history_audit.hpp"
#include "servers/node/node.hpp"
#include "servers/node/service/access.hpp"

namespace paxledger::node {
namespace {

constexpr std::size_t kVerificationsMax = 64;  // waiting; they share their runs
constexpr std::size_t kQueueItemsMax = 1000;

constexpr std::uint32_t kChainBytesDefault = 1u << 20;

bool is_block_thread_stalled() {
  return watchdog::state_of(storage::BlockThread::kName).is_stalled();
}

// `no_quorum` makes a client ask another node. After `overloaded` it would try this one again.
// After `repairing` it would not believe the others that say `pruned`.
Error stalled_disk() {
  return {ErrorCode::no_quorum, "the disk of this node is stalled, so it cannot read its history"};
}

}  // namespace

void Node::drain_clients(engine::Output& out) {
  using Phase = ClientService::Phase;
  const Phase running = is_reopening() ? Phase::reopening : Phase::serving;
  const ClientService::Moment moment{now_, cluster_time(), shutdown_ ? Phase::stopping : running};
  clients_->drain(
      kPacketsPerPoll, kRequestsPerPoll, kBytesPerPoll, now_,
      [&](net::ConnectionId connection, std::string_view key, wire::ClientRequest request) {
        if (!service_->take(connection, key, request, moment)) return;
        if (const auto* chain = std::get_if<wire::ChainRequest>(&request)) {
          serve(connection, *chain);
        } else {
          serve(connection, key, std::get<wire::AdminRequest>(request));
        }
      });
  if (auto commands = service_->take_commands(); !commands.empty()) {
    replica_->step(engine::CommandsReceived{std::move(commands), os::wall_now()}, now_, out);
  }
  for (auto& wanted : std::exchange(admin_.voters_wanted, {})) {
    replica_->step(std::move(wanted), now_, out);
  }
  for (const auto& wanted : std::exchange(admin_.leads_wanted, {})) {
    replica_->step(wanted, now_, out);
  }
}

void Node::begin_reads(engine::Output& out) {
  if (auto reads = service_->take_reads(now_); !reads.empty()) {
    replica_->step(engine::ReadsRequested{std::move(reads)}, now_, out);
  }
}

void Node::serve(net::ConnectionId connection, const wire::ChainRequest& request) {
  if (const auto request_id = service_->add_pending({connection, request.id, false})) {
    const std::uint32_t bytes = request.bytes_max == 0 ? kChainBytesDefault : request.bytes_max;
    read_from_disk({*request_id,
                    request.first,
                    std::min<std::size_t>(bytes, wire::kChainReplyBytesMax),
                    request.with_outcomes,
                    {},
                    connection,
                    deadline_of(request.budget_ms, now_)});
  }
}

std::optional<Error> Node::obstacle_to_reads() {
  if (is_deleted_ && storage_ && storage_->has_block_thread_failed()) {
    return Error{ErrorCode::repairing,
                 "the data directory of this node was deleted, so it cannot read its history"};
  }
  if (is_block_thread_stalled()) return stalled_disk();
  return std::nullopt;
}

void Node::read_from_disk(ClientBlockRead read) {
  if (const auto obstacle = obstacle_to_reads()) {
    return service_->refuse_pending(read.request, *obstacle);
  }
  const auto refused = block_reads_.add_for_client(std::move(read));
  if (!refused) return begin_client_reads();
  service_->refuse_pending(
      *refused, {ErrorCode::overloaded, "the node has " + std::to_string(BlockReads::kClientsMax) +
                                            " unanswered requests for blocks"});
}

void Node::begin_client_reads() {
  while (auto read = block_reads_.next_for_client()) {
    if (now_ < read->deadline && clients_->wants_more(read->connection)) {
      reads_in_block_thread_.insert(read->request);
      storage_->read_for_client(std::move(*read));
      continue;
    }
    // Refuse it, or a long queue would keep the disk busy with answers that nobody waits for.
    block_reads_.end_for_client();
    if (const auto request = service_->take_pending(read->request);
        request && !service_->refuse_unread(request->connection, request->id)) {
      service_->refuse(request->connection, request->id,
                       {ErrorCode::overloaded, "the node was busy with other reads of its disk"});
    }
  }
}

void Node::refuse_reads_if_stalled() {
  if (block_reads_.is_idle_for_clients()) return;
  const auto obstacle = obstacle_to_reads();
  if (!obstacle) return;
  for (const RequestKey request : std::exchange(reads_in_block_thread_, {})) {
    service_->refuse_pending(request, *obstacle);
  }
  for (const RequestKey request : block_reads_.take_waiting()) {
    service_->refuse_pending(request, *obstacle);
  }
}

void Node::serve(net::ConnectionId connection, std::string_view key,
                 const wire::AdminRequest& request) {
  if (admin_.reply_bytes >= kAdminBytesPerPoll) {
    service_->refuse(connection, request.id,
                     Error{ErrorCode::overloaded, "too many admin requests at once"});
    return;
  }
  if (is_deleted_ && answer_without_files(connection, request)) return;
  if (request.action == "status") {
    answer_status(connection, key, request.id);
  } else if (request.action == "queue") {
    answer_json(connection, request.id, queue_json(replica_->queue(kQueueItemsMax)));
  } else if (request.action == "settings") {
    answer_json(connection, request.id, settings_json(shared_settings_));
  } else if (request.action == "trace") {
    answer_trace(connection, request);
  } else if (request.action == "verify") {
    start_verify(connection, request);
  } else if (request.action == "history") {
    audit_history(connection, request);
  } else if (request.action == "messages") {
    read_for_backup(connection, request);
  } else if (request.action == "fault") {
    set_fault(connection, request);
  } else if (request.action == "faults") {
    answer_json(connection, request.id, faults_json(peers_->faults().faults()));
  } else if (request.action == "voters") {
    change_voters(connection, request);
  } else if (request.action == "lead") {
    move_lead(connection, request);
  } else if (request.action == "prune") {
    prune_urgently(connection, request);
  } else if (request.action == "carry") {
    carry_for_prune(connection, request);
  } else if (request.action == "backup") {
    note_backup(connection, request);
  } else if (request.action == "dismiss") {
    dismiss_lost_writes(connection, request);
  } else if (request.action == "upgrade") {
    service_->old_clients().ignore(now_);
    answer_json(connection, request.id, "{}");
  } else {
    service_->refuse(
        connection, request.id,
        Error{ErrorCode::bad_request,
              "unknown action \"" + printable(request.action) +
                  "\", expected status, queue, settings, trace, verify, history, fault, "
                  "faults, voters, lead, prune, carry, prove, messages, backup, dismiss, upgrade, "
                  "leader or pulse"});
  }
}

void Node::answer_status(net::ConnectionId connection, std::string_view key, std::uint64_t id) {
  Report status = report();
  // Old clients and lost messages name topics and users, which other users must not see.
  const auto user = find_user(key, configuration_, replica_->applied().store(), cluster_time());
  status.names_old_clients = !configuration_.has_keys() || (user && user->role == kv::Role::admin);
  if (!status.names_old_clients) status.upkeep.messages.losses.clear();
  answer_json(connection, id, status_json(status));
}

void Node::change_voters(net::ConnectionId connection, const wire::AdminRequest& request) {
  auto voters = parse_voters(request.argument);
  if (!voters.ok()) return service_->refuse(connection, request.id, voters.error());
  if (const auto request_id = service_->add_pending({connection, request.id, true})) {
    admin_.voters_wanted.push_back({*request_id, voters->first, std::move(voters->second),
                                    deadline_of(request.budget_ms, now_)});
  }
}

void Node::move_lead(net::ConnectionId connection, const wire::AdminRequest& request) {
  const auto node = parse_lead(request.argument);
  if (!node) return service_->refuse(connection, request.id, node.error());
  if (const auto request_id = service_->add_pending({connection, request.id, true})) {
    admin_.leads_wanted.push_back({*request_id, *node, deadline_of(request.budget_ms, now_)});
  }
}

void Node::answer_trace(net::ConnectionId connection, const wire::AdminRequest& request) {
  auto page = trace_.answer(request.argument, now_);
  if (!page) return service_->refuse(connection, request.id, page.error());
  admin_.reply_bytes += page->size();
  clients_->reply(connection, wire::ValueReply{.id = request.id,
                                               .height = height(),
                                               .value = SharedBytes(std::move(*page))});
}

void Node::start_verify(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (admin_.verifications >= kVerificationsMax) {
    service_->refuse(connection, request.id,
                     Error{ErrorCode::overloaded, "too many verifications are waiting"});
    return;
  }
  if (const auto request_id = service_->add_pending({connection, request.id, false})) {
    ++admin_.verifications;
    storage_->upkeep().verify(*request_id, replica_->status(now_).repairing);
  }
}

void Node::audit_history(net::ConnectionId connection, const wire::AdminRequest& request) {
  auto audit = history_audit(request.argument, replica_->applied().store());
  if (!audit) return service_->refuse(connection, request.id, audit.error());
  if (const auto request_id = service_->add_pending({connection, request.id, false})) {
    read_from_disk({.request = *request_id,
                    .history = HistoryRead{std::move(*audit), height()},
                    .connection = connection,
                    .deadline = deadline_of(request.budget_ms, now_)});
  }
}

void Node::read_for_backup(net::ConnectionId connection, const wire::AdminRequest& request) {
  auto query = parse_places_query(request.argument);
  if (!query) return service_->refuse(connection, request.id, query.error());
  if (const auto request_id = service_->add_pending({connection, request.id, false})) {
    read_from_disk({.request = *request_id,
                    .history = HistoryRead{std::move(*query), height()},
                    .connection = connection,
                    .deadline = deadline_of(request.budget_ms, now_)});
  }
}

void Node::set_fault(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (!configuration_.fault_injection) {
    service_->refuse(
        connection, request.id,
        Error{ErrorCode::unauthorized,
              "fault injection is disabled; set fault_injection: true in the configuration"});
    return;
  }
  const auto fault = parse_fault_request(request.argument, configuration_.peers_of(self_));
  if (!fault.ok()) {
    service_->refuse(connection, request.id, fault.error());
    return;
  }
  net::LinkFilter& links = peers_->faults();
  if (fault->heal) {
    links.clear();
    logging::warn("cleared all link faults");
  } else {
    links.set(fault->peer, fault->fault);
    logging::warn("set a link fault: {}", printable(request.argument, 256));
  }
  answer_json(connection, request.id, faults_json(links.faults()));
}

void Node::answer_json(net::ConnectionId connection, std::uint64_t id, std::string json) {
  admin_.reply_bytes += json.size();
  clients_->reply(
      connection,
      wire::ValueReply{.id = id, .height = height(), .value = SharedBytes(std::move(json))});
}

}  // namespace paxledger::node
