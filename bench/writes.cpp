// Commits writes on three nodes in this process, and prints what they cost as JSON.
// bench/instructions.py runs it under callgrind.
//
//   paxledger_writes [AT_ONCE [WRITES]]      sends AT_ONCE puts together until there were WRITES;
//                                            default 64 and 6400
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <new>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/invariant.hpp"
#include "core/engine/replica.hpp"
#include "core/kv/commands/command.hpp"
#include "disk/storage/disk/posix_disk.hpp"
#include "disk/storage/recovery/recovery.hpp"
#include "network/wire/client/client_codec.hpp"
#include "network/wire/peer/peer_messages.hpp"
#include "servers/node/clients/client_server.hpp"
#include "servers/node/peers/pending_sends.hpp"
#include "servers/node/service/pending_requests.hpp"

namespace {

std::uint64_t g_allocations = 0;

}  // namespace

// NOLINTBEGIN(*-no-malloc, *-new-delete-operators): counts all allocations. Not inlined, or GCC
// warns of memory that is allocated with new and released with free().
[[gnu::noinline]] void* operator new(std::size_t bytes) {
  ++g_allocations;
  if (void* memory = std::malloc(bytes == 0 ? 1 : bytes)) return memory;
  throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
  std::free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, std::size_t /*bytes*/) noexcept {
  std::free(memory);
}
// NOLINTEND(*-no-malloc, *-new-delete-operators)

namespace paxledger::bench {
namespace {

constexpr Timestamp kWall{1'700'000'000'000'000};
constexpr std::size_t kConnections = 16;

struct ClientPacket {
  net::ConnectionId connection;
  std::string data;
};

// Handles a write as node::Node does, without sockets, clocks and threads. Change the two together.
class Node {
 public:
  Node(NodeId self, const std::vector<NodeId>& nodes, ClusterId cluster, const std::string& folder,
       Instant now)
      : self_(self),
        cluster_(cluster),
        storage_(open_storage(self, nodes, cluster, folder)),
        replica_(new_replica(now)) {}

  [[nodiscard]] bool is_leader() const { return replica_.role() == engine::Role::leader; }
  [[nodiscard]] bool has_work(Instant now) const {
    return written_ > durable_ || !from_peers.empty() || !from_clients.empty() ||
           replica_.next_deadline() <= now;
  }

  // Handles all input, and fills `to_peers` and `to_clients`.
  void poll_once(Instant now) {
    engine::Output out;
    if (written_ > durable_) {
      durable_ = written_;
      send(pending_sends_.release(durable_));
      replica_.step(engine::Persisted{durable_, kWall}, now, out);
    }
    for (const SharedBytes& data : std::exchange(from_peers, {})) {
      auto packet = wire::decode_packet(data);
      invariant(packet.ok(), "peers send valid packets");
      for (paxos::Message& message : packet->messages) {
        replica_.step(engine::Received{packet->header.from, std::move(message)}, now, out);
      }
    }
    if (!from_clients.empty()) replica_.step(read_clients(now), now, out);
    if (replica_.next_deadline() <= now) replica_.step(engine::TimerFired{kWall}, now, out);
    dispatch(out);
    encode();
  }

  std::vector<SharedBytes> from_peers;
  std::vector<ClientPacket> from_clients;
  std::vector<std::pair<NodeId, std::string>> to_peers;
  std::vector<std::string> to_clients;

 private:
  storage::RecoveredStorage open_storage(NodeId self, const std::vector<NodeId>& nodes,
                                         ClusterId cluster, const std::string& folder) {
    storage::StorageOptions options;
    options.directory = folder + "/node-" + std::to_string(self.value());
    options.cluster_name = "bench";
    options.cluster = cluster;
    options.node = self;
    options.nodes = nodes;
    options.mode = storage::OpenMode::initialise;
    auto opened = storage::recover_storage(
        disk_, options, [](const ledger::Block&) -> Result<void> { return {}; },
        [](std::uint64_t, std::uint64_t) {});
    invariant(opened.ok(), "a new data directory can be created");
    return std::move(*opened);
  }

  engine::Replica new_replica(Instant now) {
    engine::Settings settings;
    settings.self = self_;
    settings.cluster = cluster_;
    settings.id_base = 0;  // so that the first session is 1
    engine::Recovered recovered(cluster_);
    recovered.durable = storage_.durable;
    recovered.log_complete_above = storage_.log_complete_above;
    return {paxos::Membership(storage_.directory.identity().founders), settings,
            std::move(recovered), Seed{self_.value()}, now};
  }

  engine::CommandsReceived read_clients(Instant now) {
    engine::CommandsReceived proposed;
    proposed.wall = kWall;
    for (ClientPacket& packet : std::exchange(from_clients, {})) {
      auto decoded = wire::decode_requests(SharedBytes(std::move(packet.data)), cluster_);
      invariant(decoded.ok(), "the client sends valid packets");
      for (wire::ClientRequest& request : decoded->requests) {
        auto& execute = std::get<wire::ExecuteRequest>(request);
        const auto key = pending_requests_.add({packet.connection, execute.id, true});
        invariant(key.ok(), "the client respects the limits");
        proposed.commands.push_back(
            {*key, std::move(execute.command), node::deadline_of(execute.budget_ms, now)});
      }
    }
    return proposed;
  }

  void dispatch(engine::Output& out) {
    if (!out.persist.empty()) {
      written_ = out.persist.ticket;
      pending_sends_.add(written_, std::move(out.persist.send_after));
      invariant(storage_.log->append(out.persist.records).ok(), "the log can be written");
    }
    send(std::move(out.send_now));
    if (!out.new_blocks.empty()) {
      invariant(storage_.blocks->append(out.new_blocks).ok(), "the block files can be written");
    }
    for (engine::Reply& reply : out.replies) {
      if (const auto request = pending_requests_.take(reply.request)) {
        replies_[request->connection].push_back(
            node::to_client_reply(request->id, std::move(reply)));
      }
    }
  }

  void send(std::vector<paxos::Envelope> envelopes) {
    for (auto& [to, message] : envelopes) messages_[to].push_back(std::move(message));
  }

  void encode() {
    for (auto& [connection, replies] : std::exchange(replies_, {})) {
      wire::ReplyWriter writer(cluster_, self_);
      for (const wire::ClientReply& reply : replies) {
        invariant(writer.add(reply), "the replies of one connection fit into a packet");
      }
      to_clients.push_back(writer.finish());
    }
    for (auto& [to, messages] : std::exchange(messages_, {})) {
      for (std::string& packet :
           wire::encode_packets({cluster_, self_, to, Incarnation(1)}, messages)) {
        to_peers.emplace_back(to, std::move(packet));
      }
    }
  }

  NodeId self_;
  ClusterId cluster_;
  storage::PosixDisk disk_;
  storage::RecoveredStorage storage_;
  engine::Replica replica_;
  node::PendingRequests pending_requests_{32'768, 8192};
  node::PendingSends pending_sends_;
  Ticket written_;
  Ticket durable_;
  std::map<NodeId, std::vector<paxos::Message>> messages_;
  std::map<net::ConnectionId, std::vector<wire::ClientReply>> replies_;
};

// Three nodes and a client. Equal calls have equal costs.
class Cluster {
 public:
  explicit Cluster(const std::string& folder) {
    const std::vector<NodeId> ids{NodeId(1), NodeId(2), NodeId(3)};
    for (const NodeId id : ids) {
      nodes_.push_back(std::make_unique<Node>(id, ids, cluster_, folder, now_));
    }
    while (leader_ == nullptr) {
      serve({});
      for (const auto& node : nodes_) {
        if (node->is_leader()) leader_ = node.get();
      }
    }
    const kv::Command open{kv::OpenSession{30'000}, SessionId(1)};
    wire::RequestWriter writer(cluster_);
    invariant(writer.add(wire::ExecuteRequest{0, 5000, SharedBytes(kv::encode_command(open))}),
              "a packet has room for a request");
    serve({{net::ConnectionId(1), writer.finish()}});
    invariant(take_successes() == 1, "a session can be opened");
  }

  // The next `count` puts, of 256 bytes to 10,000 keys.
  std::vector<ClientPacket> encode_puts(std::size_t count) {
    std::vector<wire::RequestWriter> writers(std::min(count, kConnections),
                                             wire::RequestWriter(cluster_));
    kv::Command put;
    put.session = SessionId(1);
    put.acknowledged = Sequence(sequence_);
    for (std::size_t i = 0; i < count; ++i) {
      put.sequence = Sequence(++sequence_);
      const std::string key = "bench/" + std::to_string(sequence_ * 7919 % 10'000);
      const std::string value(256, static_cast<char>(sequence_));
      put.operation = kv::Put{key, value};
      invariant(writers[i % writers.size()].add(
                    wire::ExecuteRequest{sequence_, 5000, SharedBytes(kv::encode_command(put))}),
                "the puts of one connection fit into a packet");
    }
    std::vector<ClientPacket> packets;
    for (std::size_t i = 0; i < writers.size(); ++i) {
      packets.push_back({net::ConnectionId(i + 1), writers[i].finish()});
    }
    return packets;
  }

  // Sends the packets to the leader, and returns when all nodes are idle.
  void serve(std::vector<ClientPacket> packets) {
    now_ = now_ + std::chrono::milliseconds(1);
    if (leader_ != nullptr) leader_->from_clients = std::move(packets);
    for (bool idle = false; !idle;) {
      idle = true;
      for (const auto& node : nodes_) {
        if (!node->has_work(now_)) continue;
        idle = false;
        node->poll_once(now_);
        for (auto& [to, data] : std::exchange(node->to_peers, {})) {
          peer_bytes_ += data.size();
          nodes_[to.value() - 1]->from_peers.emplace_back(std::move(data));
        }
        for (std::string& data : std::exchange(node->to_clients, {})) {
          replies_.push_back(std::move(data));
        }
      }
    }
  }

  // The number of successful replies since the last call.
  std::size_t take_successes() {
    std::size_t successes = 0;
    for (std::string& data : std::exchange(replies_, {})) {
      const auto packet = wire::decode_replies(SharedBytes(std::move(data)));
      invariant(packet.ok(), "nodes send valid packets");
      for (const wire::ClientReply& reply : packet->replies) {
        const auto* value = std::get_if<wire::ValueReply>(&reply);
        if (value != nullptr && value->code == ErrorCode::ok) ++successes;
      }
    }
    return successes;
  }

  [[nodiscard]] std::uint64_t peer_bytes() const { return peer_bytes_; }

 private:
  ClusterId cluster_ = ledger::cluster_id("bench");
  Instant now_{std::chrono::seconds(1)};
  std::vector<std::unique_ptr<Node>> nodes_;
  Node* leader_ = nullptr;
  std::vector<std::string> replies_;
  std::uint64_t peer_bytes_ = 0;
  std::uint64_t sequence_ = 0;
};

// What this process has passed to write calls.
std::uint64_t bytes_written() {
  std::ifstream file("/proc/self/io");
  std::string name;
  for (std::uint64_t value = 0; file >> name >> value;) {
    if (name == "wchar:") return value;
  }
  return 0;
}

}  // namespace
}  // namespace paxledger::bench

using paxledger::bench::ClientPacket;
using paxledger::bench::Cluster;

// bench/instructions.py counts the instructions of this function.
extern "C" __attribute__((noinline)) void paxledger_counted_writes(
    Cluster& cluster, std::vector<std::vector<ClientPacket>>& rounds) {
  for (auto& packets : rounds) cluster.serve(std::move(packets));
}

int main(int argc, char** argv) {
  const std::size_t at_once = argc > 1 ? std::strtoul(argv[1], nullptr, 10) : 64;
  const std::size_t wanted = argc > 2 ? std::strtoul(argv[2], nullptr, 10) : 6400;
  if (at_once == 0 || at_once > 4096) {
    std::fprintf(stderr, "usage: paxledger_writes [AT_ONCE [WRITES]], AT_ONCE from 1 to 4096\n");
    return 2;
  }
  std::string folder = std::filesystem::temp_directory_path() / "paxledger-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) {
    std::perror(folder.c_str());
    return 1;
  }
  std::size_t successes = 0;
  const std::size_t writes = (wanted + at_once - 1) / at_once * at_once;
  {
    Cluster cluster(folder);
    std::vector<std::vector<ClientPacket>> rounds;
    for (std::size_t i = 0; i < writes; i += at_once)
      rounds.push_back(cluster.encode_puts(at_once));

    const std::uint64_t peer_bytes = cluster.peer_bytes();
    const std::uint64_t disk_bytes = paxledger::bench::bytes_written();
    const std::uint64_t allocations = g_allocations;
    paxledger_counted_writes(cluster, rounds);
    const auto per_write = [writes](std::uint64_t count) {
      return static_cast<double>(count) / static_cast<double>(writes);
    };
    std::printf("{\"compiler\": \"%s\", \"writes\": %zu, \"per_write\": {\"allocations\": %.3f, ",
                __VERSION__, writes, per_write(g_allocations - allocations));
    std::printf("\"peer_bytes\": %.1f, \"disk_bytes\": %.1f}}\n",
                per_write(cluster.peer_bytes() - peer_bytes),
                per_write(paxledger::bench::bytes_written() - disk_bytes));
    successes = cluster.take_successes();
  }
  std::filesystem::remove_all(folder);
  if (successes == writes) return 0;
  std::fprintf(stderr, "paxledger_writes: %zu of %zu writes succeeded\n", successes, writes);
  return 1;
}
