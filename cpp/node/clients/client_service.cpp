#include "node/clients/client_service.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "kv/commands/origin.hpp"
#include "kv/transactions/evaluation.hpp"
#include "kv/transactions/transaction_results.hpp"
#include "node/clients/access.hpp"
#include "wire/client/client_codec.hpp"

namespace paxledger::node {
namespace {

constexpr std::size_t kScanBytesMax = std::size_t{1} << 20;
constexpr std::uint32_t kScanItemsMax = 4096;
constexpr std::size_t kReplyBytes = 128;   // about, without the value
constexpr std::size_t kProofBytes = 2048;  // the same with a proof
constexpr std::size_t kStepBytes = 128;    // a step through the tree counts as so many bytes

constexpr const char* kUnread = "the client does not read its replies";

// As cost_in().
std::size_t cost_of_view(const kv::Tree& tree, const engine::View& view) {
  constexpr std::size_t kEntryBytes = 256;  // a guess for those of a range
  const std::size_t most = view.page_bytes != 0 ? view.page_bytes : kv::kTransactionWorkMax.bytes;
  std::size_t cost = view.transaction.size();
  kv::Transaction{view.transaction.view()}.accesses([&](const kv::KeyAccess& access) {
    if (cost >= most || access.reads_max == 0) return;
    // One value may fill a page.
    if (access.to) cost += std::max(kScanBytesMax, access.reads_max * kEntryBytes);
    if (!access.to) cost += kReplyBytes + tree.find(access.key).value_or(kv::Entry()).value.size();
  });
  return std::min(cost, most);
}

// What the keys add to the cost of a read. An estimate: they may change before it is answered. It
// is made when the read has its turn, because the search may take as long as the read.
std::size_t cost_in(const kv::Tree& tree, const engine::ClientRead& read) {
  if (const auto* view = std::get_if<engine::View>(&read.what)) return cost_of_view(tree, *view);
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

ClientService::ClientService(const config::Configuration& configuration,
                             const engine::Replica& replica, Counters& counters, ReplySink& sink)
    : configuration_(&configuration),
      replica_(&replica),
      counters_(&counters),
      sink_(&sink),
      pending_(configuration.limits.pending_requests_max,
               configuration.service.client_outstanding) {}

// --- requests --------------------------------------------------------------------------------

// Each request is checked: a user who was removed may still be connected.
Result<void> ClientService::admit(std::string_view key, const wire::ClientRequest& request,
                                  const Moment& moment) const {
  if (configuration_->has_keys()) {
    auto allowed = check_access(key, *configuration_, replica_->applied().store(),
                                moment.cluster_time, request);
    if (!allowed && replica_->status(moment.now).repairing) {
      return Error{ErrorCode::repairing, "this node does not know all users yet"};
    }
    if (!allowed) return allowed;
  }
  if (moment.phase == Phase::stopping) {
    return Error{ErrorCode::shutting_down, "the node is stopping; try another one"};
  }
  const auto* const admin = std::get_if<wire::AdminRequest>(&request);
  if (moment.phase == Phase::reopening && (admin == nullptr || admin->action != "status")) {
    return Error{ErrorCode::repairing, "the node is repairing its history; try another one"};
  }
  return {};
}

bool ClientService::take(net::ConnectionId connection, std::string_view key,
                         wire::ClientRequest& request, const Moment& moment) {
  if (const auto admitted = admit(key, request, moment); !admitted) {
    refuse(connection, wire::id_of(request), admitted.error());
  } else if (auto* execute = std::get_if<wire::ExecuteRequest>(&request)) {
    take(connection, *execute, moment.now);
  } else if (auto* get = std::get_if<wire::GetRequest>(&request)) {
    take(connection, *get, moment.now);
  } else if (auto* scan = std::get_if<wire::ScanRequest>(&request)) {
    take(connection, *scan, moment.now);
  } else if (auto* prove = std::get_if<wire::ProveRequest>(&request)) {
    take(connection, *prove, key, moment.now);
  } else if (auto* view = std::get_if<wire::ViewRequest>(&request)) {
    take(connection, *view, moment.now);
  } else if (auto* history = std::get_if<wire::HistoryRequest>(&request)) {
    take(connection, *history, moment.now);
  } else if (auto* watch = std::get_if<wire::WatchRequest>(&request)) {
    take(connection, *watch, key, moment.now);
  } else if (auto* leases = std::get_if<wire::LeasesRequest>(&request)) {
    take(connection, *leases, key, moment.now);
  } else {
    const bool is_admin = std::holds_alternative<wire::AdminRequest>(request);
    ++(is_admin ? counters_->admin_requests : counters_->chain_requests);
    return !refuse_unread(connection, wire::id_of(request));
  }
  return false;
}

void ClientService::take(net::ConnectionId connection, wire::ExecuteRequest& request, Instant now) {
  ++counters_->commands;
  if (const auto key = add_pending({connection, request.id, true})) {
    commands_.push_back({*key, std::move(request.command), deadline_of(request.budget_ms, now)});
  }
}

void ClientService::take(net::ConnectionId connection, wire::GetRequest& request, Instant now) {
  count_read(request.consistency);
  if (request.key.empty()) {
    return refuse(connection, request.id,
                  {ErrorCode::bad_request, "invalid key: must not be empty"});
  }
  add_read(connection, request.id, kReplyBytes,
           {{},
            request.consistency,
            engine::Lookup{std::move(request.key)},
            deadline_of(request.budget_ms, now)},
           now);
}

void ClientService::take(net::ConnectionId connection, wire::ScanRequest& request, Instant now) {
  count_read(request.consistency);
  engine::Scan scan{std::move(request.prefix), std::move(request.after),
                    std::clamp(request.count_max, 1U, kScanItemsMax), kScanBytesMax, request.at};
  add_read(connection, request.id, kScanBytesMax,
           {{}, request.consistency, std::move(scan), deadline_of(request.budget_ms, now)}, now);
}

void ClientService::take(net::ConnectionId connection, wire::ProveRequest& request,
                         std::string_view key, Instant now) {
  count_read(kv::Consistency::linearizable);
  engine::Prove prove{.range = {std::string(request.from.view()), std::string(request.to.view())},
                      .known = request.known,
                      .at = request.at,
                      .bytes_max = kScanBytesMax};
  // The neighbours of signers and receipts are not keys of users.
  if (configuration_->has_keys() && !kv::is_system_key(prove.range.from)) {
    // admit() has checked that the user has not expired.
    const auto user = find_user(key, *configuration_, replica_->applied().store(), ClusterTime(0));
    if (user && user->role != kv::Role::admin) prove.prefix = user->prefix;
  }
  const std::size_t cost = prove.range.to == prove.range.from + '\0' ? kProofBytes : kScanBytesMax;
  const auto consistency =
      request.at == Height(0) ? kv::Consistency::linearizable : kv::Consistency::local;
  add_read(connection, request.id, cost,
           {{}, consistency, std::move(prove), deadline_of(request.budget_ms, now)}, now);
}

void ClientService::take(net::ConnectionId connection, wire::ViewRequest& request, Instant now) {
  count_read(request.consistency);
  engine::View view{std::move(request.transaction), request.revision,
                    request.is_page ? kScanBytesMax : 0};
  add_read(connection, request.id, kReplyBytes,
           {{}, request.consistency, std::move(view), deadline_of(request.budget_ms, now)}, now);
}

// First a linearizable read finds the newest revision, and for a lookup the present entry.
void ClientService::take(net::ConnectionId connection, wire::HistoryRequest& request, Instant now) {
  count_read(kv::Consistency::linearizable);
  kv::TransactionWriter read;
  if (request.query.is_lookup) read.then({.keys = {request.query.range.from}});
  const auto key = add_read(connection, request.id, kReplyBytes,
                            {{},
                             kv::Consistency::linearizable,
                             engine::View{SharedBytes(read.encode())},
                             deadline_of(request.budget_ms, now)},
                            now);
  if (key)
    past_queries_.emplace(
        *key, PastRead{std::move(request.query), connection, deadline_of(request.budget_ms, now)});
}

std::vector<engine::ClientCommand> ClientService::take_commands() {
  std::vector<engine::ClientCommand> commands = std::exchange(commands_, {});
  commands_.reserve(commands.size());  // the next ones are probably as many
  return commands;
}

// --- reads -----------------------------------------------------------------------------------

void ClientService::count_read(kv::Consistency consistency) {
  ++(consistency == kv::Consistency::local ? counters_->reads_local
                                           : counters_->reads_linearizable);
}

std::optional<RequestKey> ClientService::add_read(net::ConnectionId connection, std::uint64_t id,
                                                  std::size_t cost, engine::ClientRead read,
                                                  Instant now) {
  const auto key =
      refuse_unread(connection, id) ? std::nullopt : add_pending({connection, id, false});
  if (!key) return std::nullopt;
  read.request = *key;
  // Keep some time for the reply to arrive, as the replica does.
  const Duration left = std::max(read.deadline - now, Duration::zero());
  const Instant expires =
      read.deadline - std::min<Duration>(std::chrono::milliseconds(100), left / 5);
  ReadQueue& queue =
      read.consistency == kv::Consistency::local ? local_reads_ : linearizable_reads_;
  queue.add({connection, cost, expires, std::move(read)});
  return key;
}

std::vector<engine::ClientRead> ClientService::take_reads(Instant now) {
  std::vector<engine::ClientRead> reads = std::exchange(new_polls_, {});
  begin_reads(local_reads_, now, reads);
  begin_reads(linearizable_reads_, now, reads);
  return reads;
}

void ClientService::begin_reads(ReadQueue& queue, Instant now,
                                std::vector<engine::ClientRead>& reads) {
  for (const RequestKey late : queue.take_expired(now)) {
    past_queries_.erase(late);
    lease_reads_.erase(late);
    if (const auto request = pending_.take(late)) {
      refuse(request->connection, request->id,
             {ErrorCode::overloaded, "the node was busy with other reads"});
    }
  }
  while (auto next = queue.next()) {
    if (sink_->wants_more(next->connection)) {
      queue.charge(next->read.request, cost_in(replica_->applied().store().tree(), next->read));
      reads.push_back(std::move(next->read));
      continue;
    }
    queue.end(next->read.request);
    past_queries_.erase(next->read.request);
    lease_reads_.erase(next->read.request);
    if (const auto request = pending_.take(next->read.request)) {
      refuse(request->connection, request->id, {ErrorCode::overloaded, kUnread});
    }
  }
}

Instant ClientService::next_deadline(Instant now) const {
  if (local_reads_.can_begin() || linearizable_reads_.can_begin()) return now;
  return std::min(local_reads_.next_expiry(), linearizable_reads_.next_expiry());
}

// --- replies ---------------------------------------------------------------------------------

std::optional<RequestKey> ClientService::add_pending(const PendingRequests::Request& request) {
  const auto key = pending_.add(request);
  if (key) return *key;
  refuse(request.connection, request.id, key.error());
  return std::nullopt;
}

void ClientService::answer(engine::Reply reply, ClusterTime now) {
  if (auto poll = polls_.extract(reply.request))
    return answer_poll(std::move(poll.mapped()), std::move(reply), now);
  if (!lease_reads_.empty()) {
    const auto read = lease_reads_.extract(reply.request);
    auto* const result = read ? &std::get<kv::CommandResult>(reply.what) : nullptr;
    if (result != nullptr && result->code == ErrorCode::ok)
      result->value = lease_page_for(read.mapped(), result->value, now);
  }
  local_reads_.end(reply.request);
  linearizable_reads_.end(reply.request);
  if (auto query = past_queries_.empty() ? decltype(past_queries_)::node_type()
                                         : past_queries_.extract(reply.request)) {
    const auto own = kv::Origin::of(replica_->applied().store().tree()).check(query.mapped());
    if (!own) {
      reply.what = kv::CommandResult{own.error().code, {}, {}};
      reply.message = own.error().message;
    }
    const auto& [code, revision, results, reason] = std::get<kv::CommandResult>(reply.what);
    if (code == ErrorCode::ok) {
      kv::PastQuery& asked = query.mapped();
      history_reads_.push_back(
          {.request = reply.request,
           .history = {{std::move(asked), reply.height, revision, kv::first_entries(results)}},
           .connection = query.mapped().connection,
           .deadline = query.mapped().deadline});
      return;
    }
  }
  if (const auto request = pending_.take(reply.request)) {
    sink_->reply(request->connection, to_client_reply(request->id, std::move(reply)));
  }
}

void ClientService::fail_all(ErrorCode writes, ErrorCode reads, const std::string& message) {
  commands_.clear();
  past_queries_.clear();
  lease_reads_.clear();
  end_polls({reads, message});
  history_reads_.clear();
  local_reads_ = ReadQueue(kLocalReadBytes);
  linearizable_reads_ = ReadQueue(kLinearizableReadBytes);
  for (const auto& request : pending_.take_all()) {
    refuse(request.connection, request.id, {request.is_write ? writes : reads, message});
  }
}

void ClientService::refuse(net::ConnectionId connection, std::uint64_t id, const Error& error) {
  sink_->reply(connection, to_client_reply(id, {{},
                                                kv::CommandResult{error.code, {}, {}, error.reason},
                                                replica_->applied().height(),
                                                error.message}));
}

bool ClientService::refuse_unread(net::ConnectionId connection, std::uint64_t id) {
  if (sink_->wants_more(connection)) return false;
  refuse(connection, id, {ErrorCode::overloaded, kUnread});
  return true;
}

Instant deadline_of(std::uint32_t budget_ms, Instant now) {
  constexpr std::uint32_t kDefault = 5'000;
  constexpr std::uint32_t kMax = 3'600'000;
  const std::uint32_t milliseconds = budget_ms == 0 ? kDefault : std::min(budget_ms, kMax);
  return now + std::chrono::milliseconds(milliseconds);
}

wire::ClientReply to_client_reply(std::uint64_t id, engine::Reply reply) {
  if (auto* page = std::get_if<kv::ScanPage>(&reply.what)) {
    return wire::ScanReply{id, reply.height, page->more, std::move(page->items)};
  }
  if (auto* page = std::get_if<kv::ChangePage>(&reply.what))
    return wire::ChangesReply{id, reply.height, std::move(*page)};
  auto& result = std::get<kv::CommandResult>(reply.what);
  if (result.code != ErrorCode::ok && reply.message.empty()) reply.message = to_string(result.code);
  return wire::ValueReply{id,
                          result.code,
                          result.revision,
                          reply.height,
                          std::move(result.value),
                          std::move(reply.message),
                          kNobody,
                          result.reason};
}

}  // namespace paxledger::node
