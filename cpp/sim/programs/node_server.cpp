#include "sim/programs/node_server.hpp"

#include "network/wire/client/client_codec.hpp"
#include "servers/node/service/history_page.hpp"
#include "sim/checks/message_pages.hpp"

namespace paxledger::sim {

// --- connections --------------------------------------------------------------------------------

void NodeServer::accept(Connection& connection, const std::string& key) {
  last_connection_ = last_connection_.next();
  const net::ConnectionId id = last_connection_;
  connections_[id] = &connection;
  connection.requests.connect(
      {.is_paused = [this] { return environment_.world.paused(id_); },
       .receive = [this, id, key](const SharedBytes& frame) { receive(id, key, frame); },
       .closed = [this, id] { connections_.erase(id); }});
}

void NodeServer::replica_ends(bool is_reopening) {
  if (!is_reopening) {
    drop_connections();
  } else if (service_) {
    service_->fail_all(ErrorCode::timeout, ErrorCode::repairing, "the node reopens its files");
  }
  service_.reset();
  service_keys_.clear();
  ++replicas_ended_;
}

// Clients notice the end of a process at once, and that of a machine only after a while.
void NodeServer::drop_connections() {
  const bool is_silent = !environment_.is_calm && environment_.prng.chance(1, 2);
  for (const auto& [id, connection] : std::exchange(connections_, {})) {
    if (is_silent) {
      connection->replies.reset(environment_.draw_time(1'000'000));
    } else {
      connection->replies.close();
    }
  }
}

// --- requests -----------------------------------------------------------------------------------

template <class Requests>
void NodeServer::submit(Requests requests) {
  if (requests.empty()) return;
  RequestKey key = environment_.world.next_request();
  for (const auto& each : requests) {
    service_keys_[key] = each.request;
    key = key.next();
  }
  environment_.world.submit(id_, std::move(requests));
}

void NodeServer::receive(net::ConnectionId connection, const std::string& key,
                         const SharedBytes& frame) {
  World& world = environment_.world;
  if (!world.running(id_)) drop_connections();  // The node has failed to reopen its files.
  if (!connections_.contains(connection)) return;
  if (!service_) service_.emplace(configuration_, world.replica(id_), counters_, *this);

  auto packet = wire::decode_requests(frame, world.cluster());
  invariant(packet && packet->refusals.empty(), "the client sends well-formed requests");
  for (wire::ClientRequest& request : packet->requests) {
    if (const auto* const read = std::get_if<wire::MessagesRequest>(&request))
      queries_[{connection, read->id}] = read->query;
    const bool is_for_node =
        service_->take(connection, key, request, {world.clock(id_), cluster_time()});
    if (!is_for_node) continue;
    // A reader that has long been refused asks for the status, which a simulated node lacks.
    const auto* const admin = std::get_if<wire::AdminRequest>(&request);
    invariant(admin != nullptr && admin->action == "status",
              "programs ask the node itself for nothing but its status");
    service_->refuse(connection, admin->id, {ErrorCode::bad_request, "this node has no status"});
  }

  std::vector<engine::ClientCommand> commands = service_->take_commands();
  for (const auto& each : commands) commands_.insert(kv::read_layout(each.command.view())->kind);
  submit(std::move(commands));
  begin_reads();
}

// Any step of the replica may end it, and the service with it.
void NodeServer::begin_reads() {
  const World& world = environment_.world;
  if (service_ && !world.paused(id_)) submit(service_->take_reads(world.clock(id_)));
  if (service_) schedule_read_timer();
}

void NodeServer::schedule_read_timer() {
  const Instant clock = environment_.world.clock(id_);
  const Instant deadline = service_->next_deadline(clock);
  if (deadline == Instant::never()) return;
  const Duration wait = std::max<Duration>(deadline - clock, std::chrono::milliseconds(1));
  const Instant due = environment_.world.now() + wait;
  if (read_timer_at_ <= due) return;
  read_timer_at_ = due;
  environment_.after(wait, [this, due] {
    if (read_timer_at_ != due) return;
    read_timer_at_ = Instant::never();
    begin_reads();
  });
}

ClusterTime NodeServer::cluster_time() const {
  return environment_.world.replica(id_).applied().store().time();
}

// --- replies ------------------------------------------------------------------------------------

bool NodeServer::answered(const Answered& answered) {
  const auto key = service_keys_.extract(answered.request.key);
  if (key.empty()) return false;
  engine::Reply renamed = answered.reply;
  renamed.request = key.mapped();
  service_->answer(std::move(renamed), cluster_time());
  for (const node::ClientBlockRead& read : service_->take_history_reads()) read_disk_soon(read);
  service_->check_invariants();
  schedule_read_timer();
  return true;
}

void NodeServer::read_disk_soon(const node::ClientBlockRead& read) {
  const Duration delay =
      environment_.draw_time(environment_.is_calm ? 300 : environment_.profile.disk_us_max);
  environment_.after(delay, [this, read, replica = replicas_ended_] {
    if (replica == replicas_ended_) read_disk(read);
  });
}

void NodeServer::read_disk(const node::ClientBlockRead& read) {
  if (environment_.world.paused(id_)) return read_disk_soon(read);
  ++disk_reads_;
  environment_.world.use_upkeep(id_, [&](upkeep::Upkeep& keeper) {
    node::MessageBlocks blocks;
    auto page = node::read_history_page(keeper, blocks, *read.history);
    if (page && std::holds_alternative<node::Unfinished>(*page)) return read_disk_soon(read);
    service_->answer_from_disk(read, std::move(page));
  });
}

void NodeServer::check_messages(net::ConnectionId connection, const wire::ClientReply& reply) {
  const auto query = queries_.find({connection, wire::id_of(reply)});
  const auto* const page = std::get_if<wire::ValueReply>(&reply);
  if (query == queries_.end() || page == nullptr || page->code != ErrorCode::ok) return;
  const std::string wrong =
      compare_messages(environment_.world.history().messages(), query->second, page->value.view());
  if (!wrong.empty())
    environment_.report("delivery: node " + std::to_string(id_.value()) + " " + wrong);
}

void NodeServer::reply(net::ConnectionId connection, wire::ClientReply reply) {
  check_messages(connection, reply);
  const auto found = connections_.find(connection);
  if (found == connections_.end()) return;
  wire::ReplyWriter writer(environment_.world.cluster(), id_);
  const bool is_added = writer.add(reply);
  invariant(is_added, "an empty packet takes any reply");
  found->second->replies.send(SharedBytes(writer.finish()));
}

}  // namespace paxledger::sim
