#include "servers/node/service/client_service.hpp"

#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>

#include "core/kv/transactions/evaluation.hpp"
#include "network/wire/client/client_codec.hpp"
#include "servers/node/service/access.hpp"
#include "servers/node/service/prove_argument.hpp"

namespace paxledger::node {
namespace {

constexpr std::size_t kScanBytesMax = std::size_t{1} << 20;
constexpr std::uint32_t kScanItemsMax = 4096;
constexpr std::size_t kReplyBytes = 128;   // about, without the value
constexpr std::size_t kProofBytes = 2048;  // the same with a proof
constexpr std::size_t kStepBytes = 128;    // the cost of one step through the tree, in bytes
constexpr std::size_t kPrefetchedKeysMax = 64;

constexpr const char* kUnread = "the client does not read its replies";

// Estimates the bytes that a view reads.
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

// Estimates what the keys add to the cost of a read; they may change before it is answered. This
// runs only when the read has its turn, because the search may take as long as the read.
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
  const auto* const admin = std::get_if<wire::AdminRequest>(&request);
  // A trace also shows how a node hands over its lead, and how it is repaired.
  if (admin != nullptr && admin->action == "trace") return {};
  if (moment.phase == Phase::stopping) {
    return Error{ErrorCode::shutting_down, "the node is stopping; try another one"};
  }
  if (moment.phase == Phase::reopening && (admin == nullptr || admin->action != "status")) {
    return Error{ErrorCode::repairing, "the node is repairing its history; try another one"};
  }
  return check_front(key, replica_->applied().store(), request);
}

bool ClientService::take(net::ConnectionId connection, std::string_view key,
                         wire::ClientRequest& request, const Moment& moment) {
  if (const auto admitted = admit(key, request, moment); !admitted) {
    refuse(connection, wire::id_of(request), admitted.error());
    return false;
  }
  if (replica_->applied().store().version() < kv::kRunsVersion) note_if_old(key, request, moment);
  const auto take_kind = [&]<class Kind>(Kind& each) {
    const Call call{connection, each.id, key, moment.now, deadline_of(each.budget_ms, moment.now)};
    if constexpr (std::is_same_v<Kind, wire::ChainRequest>) {
      ++counters_->chain_requests;
      return !refuse_unread(connection, call.id);
    } else if constexpr (std::is_same_v<Kind, wire::AdminRequest>) {
      ++counters_->admin_requests;
      return !take_action(call, each) && !refuse_unread(connection, call.id);
    } else {
      take(call, each);
      return false;
    }
  };
  return std::visit(take_kind, request);
}

void ClientService::note_if_old(std::string_view key, const wire::ClientRequest& request,
                                const Moment& moment) {
  const kv::StateMachine& state = replica_->applied().store();
  std::string name = OldClients::recognize(request, state);
  if (name.empty()) return;
  if (configuration_->has_keys()) {
    if (const auto user = find_user(key, *configuration_, state, moment.cluster_time))
      name += " (user " + printable(user->name) + ")";
  }
  old_clients_.note(std::move(name), moment.now);
}

void ClientService::take(const Call& call, wire::ExecuteRequest& request) {
  ++counters_->commands;
  if (const auto key = add_pending({call.connection, call.id, true})) {
    note_take(*key, request.command);
    commands_.push_back({*key, std::move(request.command), call.deadline});
  }
}

void ClientService::take(const Call& call, wire::GetRequest& request) {
  count_read(request.consistency);
  if (request.key.empty()) {
    return refuse(call.connection, call.id,
                  {ErrorCode::bad_request, "invalid key: must not be empty"});
  }
  if (new_keys_.size() < kPrefetchedKeysMax) new_keys_.push_back(request.key);
  add_read(call, kReplyBytes, request.consistency, engine::Lookup{std::move(request.key)});
}

void ClientService::take(const Call& call, wire::ScanRequest& request) {
  count_read(request.consistency);
  engine::Scan scan{std::move(request.prefix), std::move(request.after),
                    std::clamp(request.count_max, 1U, kScanItemsMax), kScanBytesMax, request.at};
  add_read(call, kScanBytesMax, request.consistency, std::move(scan));
}

void ClientService::take(const Call& call, wire::ProveRequest& request) {
  count_read(kv::Consistency::linearizable);
  engine::Prove prove{.range = {std::string(request.from.view()), std::string(request.to.view())},
                      .known = request.known,
                      .at = request.at,
                      .bytes_max = kScanBytesMax,
                      .knows_runs = request.knows_runs};
  // The neighbours of signers and receipts are not keys of users.
  if (configuration_->has_keys() && !kv::is_system_key(prove.range.from)) {
    // admit() has checked that the user has not expired.
    const auto user =
        find_user(call.key, *configuration_, replica_->applied().store(), ClusterTime(0));
    if (user && user->role != kv::Role::admin) prove.prefix = user->prefix;
  }
  const std::size_t cost = prove.range.to == prove.range.from + '\0' ? kProofBytes : kScanBytesMax;
  const auto consistency =
      request.at == Height(0) ? kv::Consistency::linearizable : kv::Consistency::local;
  add_read(call, cost, consistency, std::move(prove));
}

bool ClientService::take_action(const Call& call, const wire::AdminRequest& request) {
  if (request.action == "prove") {
    prove_unlogged(call, request.argument);
  } else if (request.action == "pulse") {
    subscribe_to_pulses(call, request.argument);
  } else if (request.action == "leader") {
    sink_->reply(call.connection, wire::ValueReply{.id = call.id,
                                                   .height = replica_->applied().height(),
                                                   .leader = replica_->status(call.now).leader});
  } else {
    return false;
  }
  return true;
}

void ClientService::prove_unlogged(const Call& call, std::string_view argument) {
  auto parsed = parse_prove_argument(argument);
  if (!parsed) return refuse(call.connection, call.id, parsed.error());
  parsed->prove.bytes_max = kScanBytesMax;
  const bool is_local = parsed->is_local || parsed->prove.at > Height(0);
  const auto consistency = is_local ? kv::Consistency::local : kv::Consistency::linearizable;
  add_read(call, kScanBytesMax, consistency, std::move(parsed->prove));
}

void ClientService::take(const Call& call, wire::ViewRequest& request) {
  engine::View view{std::move(request.transaction), request.revision,
                    request.is_page ? kScanBytesMax : 0};
  // One copy of the view goes to the replica. The other is kept in case the disk must answer.
  if (view.revision) return ask_past(call, view, request.consistency, view);
  count_read(request.consistency);
  add_read(call, kReplyBytes, request.consistency, std::move(view));
}

std::vector<engine::ClientCommand> ClientService::take_commands() {
  std::vector<engine::ClientCommand> commands = std::exchange(commands_, {});
  commands_.reserve(commands.size());  // the next ones are probably as many
  return commands;
}

// --- reads -----------------------------------------------------------------------------------

void ClientService::count_read(kv::Consistency consistency) {
  if (consistency == kv::Consistency::local) {
    ++counters_->reads_local;
  } else {
    ++counters_->reads_linearizable;
  }
}

std::optional<RequestKey> ClientService::add_read(const Call& call, std::size_t cost,
                                                  kv::Consistency consistency,
                                                  decltype(engine::ClientRead::what)&& what) {
  if (refuse_unread(call.connection, call.id)) return std::nullopt;
  const auto key = add_pending({call.connection, call.id, false});
  if (!key) return std::nullopt;
  // Keep some time for the reply to arrive, as the replica does.
  const Duration left = std::max(call.deadline - call.now, Duration::zero());
  const Instant expires =
      call.deadline - std::min<Duration>(std::chrono::milliseconds(100), left / 5);
  ReadQueue& queue = consistency == kv::Consistency::local ? local_reads_ : linearizable_reads_;
  queue.add({call.connection, cost, expires, {*key, consistency, std::move(what), call.deadline}});
  return key;
}

std::vector<engine::ClientRead> ClientService::take_reads(Instant now) {
  std::vector<engine::ClientRead> reads = std::exchange(new_polls_, {});
  if (new_keys_.size() > 1) {
    std::vector<std::string_view> keys(new_keys_.size());
    std::ranges::transform(new_keys_, keys.begin(), &SharedBytes::view);
    replica_->applied().store().tree().prefetch(keys);
    reads.reserve(reads.size() + keys.size());
  }
  new_keys_.clear();
  begin_pulses(now, reads);
  begin_reads(local_reads_, now, reads);
  begin_reads(linearizable_reads_, now, reads);
  return reads;
}

void ClientService::begin_reads(ReadQueue& queue, Instant now,
                                std::vector<engine::ClientRead>& reads) {
  for (const RequestKey late : queue.take_expired(now)) {
    refuse_pending(late, {ErrorCode::overloaded, "the node was busy with other reads"});
  }
  while (auto next = queue.next()) {
    if (sink_->wants_more(next->connection)) {
      queue.charge(next->read.request, cost_in(replica_->applied().store().tree(), next->read));
      reads.push_back(std::move(next->read));
      continue;
    }
    queue.end(next->read.request);
    refuse_pending(next->read.request, {ErrorCode::overloaded, kUnread});
  }
}

Instant ClientService::next_deadline(Instant now) const {
  if (local_reads_.can_begin() || linearizable_reads_.can_begin()) return now;
  return std::min(
      {local_reads_.next_expiry(), linearizable_reads_.next_expiry(), pulses_.next_due()});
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
  if (const auto due = unconfirmed_pulses_.extract(reply.request))
    return send_pulses(due.mapped(), reply, now);
  if (!lease_reads_.empty()) {
    const auto read = lease_reads_.extract(reply.request);
    auto* const result = read ? &std::get<kv::CommandResult>(reply.what) : nullptr;
    if (result != nullptr && result->code == ErrorCode::ok)
      result->value = lease_page_for(read.mapped(), result->value, now);
  }
  if (!takes_.empty()) add_taken_messages(reply);
  local_reads_.end(reply.request);
  linearizable_reads_.end(reply.request);
  if (!past_queries_.empty() && past_queries_.contains(reply.request)) {
    const auto query = past_queries_.extract(reply.request);
    PastRead& asked = query.mapped();
    if (auto read = history_read(std::move(asked.query), reply)) {
      history_reads_.push_back({.request = reply.request,
                                .history = std::move(read),
                                .connection = asked.connection,
                                .deadline = asked.deadline});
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
  takes_.clear();
  end_polls({reads, message});
  history_reads_.clear();
  local_reads_ = ReadQueue(kLocalReadBytes);
  linearizable_reads_ = ReadQueue(kLinearizableReadBytes);
  for (const auto& request : pending_.take_all()) {
    refuse(request.connection, request.id, {request.is_write ? writes : reads, message});
  }
}

void ClientService::refuse(net::ConnectionId connection, std::uint64_t id, const Error& error) {
  const kv::CommandResult refusal{error.code, Revision(error.history_start), {}, error.reason};
  sink_->reply(connection,
               to_client_reply(id, {{}, refusal, replica_->applied().height(), error.message}));
}

void ClientService::refuse_pending(RequestKey key, const Error& error) {
  past_queries_.erase(key);
  lease_reads_.erase(key);
  takes_.erase(key);
  if (const auto request = pending_.take(key)) refuse(request->connection, request->id, error);
}

bool ClientService::refuse_unread(net::ConnectionId connection, std::uint64_t id) {
  if (sink_->wants_more(connection)) return false;
  refuse(connection, id, {ErrorCode::overloaded, kUnread});
  return true;
}

void ClientService::check_invariants() const {
  for (const auto& [key, query] : past_queries_) {
    invariant(pending_.contains(key), "a question about the past is forgotten with its request");
  }
  for (const auto& [key, read] : lease_reads_) {
    invariant(pending_.contains(key), "a read of leases is forgotten with its request");
  }
  invariant(pending_.size() > 0 || (local_reads_.empty() && linearizable_reads_.empty()),
            "an answered read gives its room back");
  std::size_t bytes = 0;
  for (const auto& [key, poll] : polls_) bytes += poll.bytes;
  invariant(bytes == poll_bytes_, "exactly the waiting polls count against their limit");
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
