// Requests of clients: reads, commands, blocks and administration.
#include <spdlog/spdlog.h>

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>

#include "node/access.hpp"
#include "node/admin.hpp"
#include "node/clock.hpp"
#include "node/node.hpp"
#include "wire/client_codec.hpp"

namespace paxledger::node {
namespace {

using std::chrono::milliseconds;

constexpr std::size_t kVerificationsMax = 64;  // waiting; they share their runs
constexpr std::size_t kQueueItemsMax = 1000;
constexpr std::size_t kScanBytesMax = std::size_t{1} << 20;
constexpr std::uint32_t kScanItemsMax = 4096;
constexpr std::size_t kReplyBytes = 128;   // about, without the value
constexpr std::size_t kProofBytes = 2048;  // the same with a proof
constexpr std::size_t kStepBytes = 128;    // a step through the tree counts as so many bytes
constexpr std::uint32_t kChainBytesDefault = 1u << 20;

engine::ReadConsistency consistency_of(wire::Consistency consistency) {
  return consistency == wire::Consistency::local ? engine::ReadConsistency::local
                                                 : engine::ReadConsistency::linearizable;
}

// What the keys add to the cost of a read. An estimate: they may change before it is answered. It
// is made when the read has its turn, because the search may take as long as the read.
std::size_t cost_in(const kv::Tree& tree, const engine::ClientRead& read) {
  std::size_t steps = 0;
  std::optional<kv::Entry> entry;
  if (const auto* lookup = std::get_if<engine::Lookup>(&read.what)) {
    entry = tree.find(lookup->key.view(), steps);
  } else if (const auto* prove = std::get_if<engine::Prove>(&read.what)) {
    const std::size_t depth = tree.seek(prove->range.from).steps();
    steps = depth - std::min(depth, kv::Shortcuts::kStride);
    if (prove->range == kv::KeyRange::of_key(prove->range.from)) {
      entry = tree.find(prove->range.from, steps);
    }
  }
  return steps * kStepBytes + (entry ? entry->value.size() : 0);
}

}  // namespace

void Node::drain_clients(engine::Output& out) {
  clients_->drain(
      kPacketsPerPoll, kRequestsPerPoll, kBytesPerPoll, now_,
      [&](net::ConnectionId connection, std::string_view key, wire::ClientRequest request) {
        take_request(connection, key, std::move(request));
      });
  if (!commands_.empty()) {
    const std::size_t room = commands_.size();
    replica_->step(engine::CommandsReceived{std::exchange(commands_, {}), wall_now()}, now_, out);
    commands_.reserve(room);  // the next poll probably needs as much
  }
  for (auto& wanted : std::exchange(voters_wanted_, {})) {
    replica_->step(std::move(wanted), now_, out);
  }
}

void Node::begin_reads(engine::Output& out) {
  begin_reads(local_reads_);
  begin_reads(linearizable_reads_);
  if (!reads_.empty()) {
    replica_->step(engine::ReadsRequested{std::exchange(reads_, {})}, now_, out);
  }
}

void Node::begin_reads(ReadQueue& queue) {
  for (const RequestKey late : queue.take_expired(now_)) {
    if (const auto request = pending_requests_.take(late)) {
      refuse(request->connection, request->id,
             Error{ErrorCode::overloaded, "the node was busy with other reads"});
    }
  }
  while (auto next = queue.next()) {
    if (clients_->wants_more(next->connection)) {
      queue.charge(next->read.request, cost_in(replica_->applied().store().tree(), next->read));
      reads_.push_back(std::move(next->read));
      continue;
    }
    queue.end(next->read.request);
    if (const auto request = pending_requests_.take(next->read.request)) {
      refuse_as_unread(request->connection, request->id);
    }
  }
}

void Node::add_read(net::ConnectionId connection, std::size_t cost, engine::ClientRead read) {
  const bool local = read.consistency == engine::ReadConsistency::local;
  // Keep some time for the reply to arrive, as the replica does.
  const Duration left = std::max(read.deadline - now_, Duration::zero());
  const Instant expires = read.deadline - std::min<Duration>(milliseconds(100), left / 5);
  (local ? local_reads_ : linearizable_reads_).add({connection, cost, expires, std::move(read)});
}

bool Node::refuse_unread(net::ConnectionId connection, std::uint64_t id) {
  if (clients_->wants_more(connection)) return false;
  refuse_as_unread(connection, id);
  return true;
}

void Node::refuse_as_unread(net::ConnectionId connection, std::uint64_t id) {
  refuse(connection, id, Error{ErrorCode::overloaded, "the client does not read its replies"});
}

// Each request is checked: a user who was removed may still be connected.
Result<void> Node::check_key(std::string_view key, const wire::ClientRequest& request) const {
  if (!configuration_.has_keys()) return {};
  auto allowed =
      check_access(key, configuration_, replica_->applied().store(), cluster_time(), request);
  if (!allowed && replica_->status(now_).repairing) {
    return Error{ErrorCode::repairing, "this node does not know all users yet"};
  }
  return allowed;
}

void Node::take_request(net::ConnectionId connection, std::string_view key,
                        wire::ClientRequest request) {
  if (const auto allowed = check_key(key, request); !allowed) {
    refuse(connection, wire::id_of(request), allowed.error());
    return;
  }
  if (stop_by_) {
    refuse(connection, wire::id_of(request),
           Error{ErrorCode::shutting_down, "the node is stopping; try another one"});
    return;
  }
  const auto* const admin = std::get_if<wire::AdminRequest>(&request);
  if (is_reopening() && (admin == nullptr || admin->action != "status")) {
    refuse(connection, wire::id_of(request),
           Error{ErrorCode::repairing, "the node is repairing its history; try another one"});
    return;
  }
  std::visit(
      [&](auto& each) {
        if constexpr (std::is_same_v<decltype(each), wire::ProveRequest&>) {
          take_one(connection, each, key);
        } else {
          take_one(connection, each);
        }
      },
      request);
}

void Node::take_one(net::ConnectionId connection, wire::ExecuteRequest& request) {
  ++counters_.commands;
  if (const auto request_id = register_request({connection, request.id, true})) {
    commands_.push_back(
        {*request_id, std::move(request.command), deadline_of(request.budget_ms, now_)});
  }
}

void Node::take_one(net::ConnectionId connection, wire::GetRequest& request) {
  const auto consistency = consistency_of(request.consistency);
  ++(consistency == engine::ReadConsistency::local ? counters_.reads_local
                                                   : counters_.reads_linearizable);
  if (request.key.empty()) {
    refuse(connection, request.id, Error{ErrorCode::bad_request, "invalid key: must not be empty"});
    return;
  }
  if (refuse_unread(connection, request.id)) return;
  if (const auto request_id = register_request({connection, request.id, false})) {
    add_read(connection, kReplyBytes,
             {*request_id, consistency, engine::Lookup{std::move(request.key)},
              deadline_of(request.budget_ms, now_)});
  }
}

void Node::take_one(net::ConnectionId connection, wire::ScanRequest& request) {
  const auto consistency = consistency_of(request.consistency);
  ++(consistency == engine::ReadConsistency::local ? counters_.reads_local
                                                   : counters_.reads_linearizable);
  if (refuse_unread(connection, request.id)) return;
  if (const auto request_id = register_request({connection, request.id, false})) {
    const std::size_t count = std::clamp(request.count_max, 1u, kScanItemsMax);
    add_read(connection, kScanBytesMax,
             {*request_id, consistency,
              engine::Scan{std::move(request.prefix), std::move(request.after), count,
                           kScanBytesMax, request.at},
              deadline_of(request.budget_ms, now_)});
  }
}

void Node::take_one(net::ConnectionId connection, wire::ProveRequest& request,
                    std::string_view key) {
  ++counters_.reads_linearizable;
  if (refuse_unread(connection, request.id)) return;
  const auto request_id = register_request({connection, request.id, false});
  if (!request_id) return;
  const kv::StateMachine& state = replica_->applied().store();
  engine::Prove prove{.range = {std::string(request.from.view()), std::string(request.to.view())},
                      .known = request.known,
                      .at = request.at,
                      .bytes_max = kScanBytesMax};
  // The neighbours of signers and receipts are not keys of users.
  if (configuration_.has_keys() && !kv::is_system_key(prove.range.from)) {
    const auto user = find_user(key, configuration_, state, ClusterTime(0));  // check_key() passed
    if (user && user->role != kv::Role::admin) prove.prefix = user->prefix;
  }
  const std::size_t cost = prove.range.to == prove.range.from + '\0' ? kProofBytes : kScanBytesMax;
  const auto consistency = request.at == Height(0) ? engine::ReadConsistency::linearizable
                                                   : engine::ReadConsistency::local;
  add_read(connection, cost,
           {*request_id, consistency, std::move(prove), deadline_of(request.budget_ms, now_)});
}

void Node::take_one(net::ConnectionId connection, wire::ChainRequest& request) {
  ++counters_.chain_requests;
  if (refuse_unread(connection, request.id)) return;
  if (!block_reads_.has_room_for_client()) {
    refuse(connection, request.id,
           Error{ErrorCode::overloaded, "the node has " + std::to_string(BlockReads::kClientsMax) +
                                            " unanswered requests for blocks"});
    return;
  }
  if (const auto request_id = register_request({connection, request.id, false})) {
    const std::uint32_t bytes = request.bytes_max == 0 ? kChainBytesDefault : request.bytes_max;
    block_reads_.add_for_client(
        {*request_id, request.first, std::min<std::size_t>(bytes, wire::kChainReplyBytesMax)});
    begin_client_reads();
  }
}

void Node::begin_client_reads() {
  while (const auto read = block_reads_.next_for_client()) {
    storage_->read_for_client(read->request, read->first, read->bytes_max);
  }
}

void Node::take_one(net::ConnectionId connection, wire::AdminRequest& request) {
  ++counters_.admin_requests;
  if (refuse_unread(connection, request.id)) return;
  if (admin_bytes_ >= kAdminBytesPerPoll) {
    refuse(connection, request.id, Error{ErrorCode::overloaded, "too many admin requests at once"});
    return;
  }
  if (request.action == "status") {
    answer_json(connection, request.id, status_json(report()));
  } else if (request.action == "queue") {
    answer_json(connection, request.id, queue_json(replica_->queue(kQueueItemsMax)));
  } else if (request.action == "verify") {
    start_verify(connection, request);
  } else if (request.action == "fault") {
    set_fault(connection, request);
  } else if (request.action == "faults") {
    answer_json(connection, request.id, faults_json(peers_->faults().faults()));
  } else if (request.action == "voters") {
    change_voters(connection, request);
  } else if (request.action == "dismiss") {
    dismiss_lost_writes(connection, request);
  } else {
    refuse(connection, request.id,
           Error{ErrorCode::bad_request,
                 "unknown action \"" + printable(request.action) +
                     "\", expected status, queue, verify, fault, faults, voters or dismiss"});
  }
}

void Node::change_voters(net::ConnectionId connection, const wire::AdminRequest& request) {
  auto voters = parse_voters(request.argument);
  if (!voters.ok()) return refuse(connection, request.id, voters.error());
  if (const auto request_id = register_request({connection, request.id, true})) {
    voters_wanted_.push_back({*request_id, voters->first, std::move(voters->second),
                              deadline_of(request.budget_ms, now_)});
  }
}

void Node::start_verify(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (verifications_under_way_ >= kVerificationsMax) {
    refuse(connection, request.id,
           Error{ErrorCode::overloaded, "too many verifications are waiting"});
    return;
  }
  if (const auto request_id = register_request({connection, request.id, false})) {
    ++verifications_under_way_;
    storage_->verify(*request_id, replica_->status(now_).repairing);
  }
}

void Node::set_fault(net::ConnectionId connection, const wire::AdminRequest& request) {
  if (!configuration_.fault_injection) {
    refuse(connection, request.id,
           Error{ErrorCode::unauthorized,
                 "fault injection is disabled; set fault_injection: true in the configuration"});
    return;
  }
  const auto fault = parse_fault_request(request.argument, configuration_.peers_of(self_));
  if (!fault.ok()) {
    refuse(connection, request.id, fault.error());
    return;
  }
  net::LinkFilter& links = peers_->faults();
  if (fault->heal) {
    links.clear();
    spdlog::warn("cleared all link faults");
  } else {
    links.set(fault->peer, fault->fault);
    spdlog::warn("set a link fault: {}", printable(request.argument, 256));
  }
  answer_json(connection, request.id, faults_json(links.faults()));
}

std::optional<RequestKey> Node::register_request(const PendingRequests::Request& request) {
  const auto request_id = pending_requests_.add(request);
  if (request_id.ok()) return *request_id;
  refuse(request.connection, request.id, request_id.error());
  return std::nullopt;
}

void Node::answer_json(net::ConnectionId connection, std::uint64_t id, std::string json) {
  admin_bytes_ += json.size();
  wire::ValueReply reply;
  reply.id = id;
  reply.height = height();
  reply.value = SharedBytes(std::move(json));
  clients_->reply(connection, std::move(reply));
}

void Node::refuse(net::ConnectionId connection, std::uint64_t id, const Error& error) {
  clients_->reply(connection, failure_reply(id, error.code, error.message, height()));
}

}  // namespace paxledger::node
