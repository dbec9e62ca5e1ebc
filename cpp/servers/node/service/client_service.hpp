// The service of clients: who is admitted, which requests wait, and when reads begin. It knows no
// socket, disk or thread, so the simulator runs it as a node does.
//
// The life of a request:
//
//  1. take() checks the rights of the client (access.hpp), and gives the request a key
//     (pending_requests.hpp).
//  2. A command goes to the replica at once. A read first waits until there is room for its reply
//     (read_queue.hpp). The poll of a watch waits in the replica (client_watches.cpp), and so does
//     that of a reader of messages (client_messages.cpp).
//  3. answer() gets the reply of the replica, and sends it to the client.
//  4. If the answer is on the disk, the request continues as client_history.cpp describes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "core/engine/replica.hpp"
#include "network/config/configuration.hpp"
#include "network/net/clients/connection_id.hpp"
#include "network/wire/client/client_messages.hpp"
#include "servers/node/counters.hpp"
#include "servers/node/service/block_reads.hpp"
#include "servers/node/service/old_clients.hpp"
#include "servers/node/service/pending_requests.hpp"
#include "servers/node/service/pulses.hpp"
#include "servers/node/service/read_queue.hpp"

namespace paxledger::node {

// Where replies go.
class ReplySink {
 public:
  virtual ~ReplySink() = default;
  virtual void reply(net::ConnectionId connection, wire::ClientReply reply) = 0;
  // False if the client is gone or does not read its replies.
  [[nodiscard]] virtual bool wants_more(net::ConnectionId connection) const = 0;
};

// The caller passes requests to take(), steps the replica with take_commands() and take_reads(),
// and passes its replies to answer().
//
// Invariant: every request is answered once, here or by the caller. Only the request for pulses has
// any number of replies.
class ClientService {
 public:
  // The references must outlive the service. The replica may be replaced, after fail_all().
  ClientService(const config::Configuration& configuration, const engine::Replica& replica,
                Counters& counters, ReplySink& sink);

  enum class Phase : std::uint8_t { serving, reopening, stopping };
  struct Moment {
    Instant now;
    ClusterTime cluster_time;
    Phase phase = Phase::serving;
  };
  // `key` is the public key of the client; empty without keys. Returns whether the caller must
  // serve the request: it is admitted, and for blocks or about the node itself.
  [[nodiscard]] bool take(net::ConnectionId connection, std::string_view key,
                          wire::ClientRequest& request, const Moment& moment);

  [[nodiscard]] std::vector<engine::ClientCommand> take_commands();
  // Returns the reads whose turn it is.
  [[nodiscard]] std::vector<engine::ClientRead> take_reads(Instant now);
  // Returns when take_reads() next has something to do.
  [[nodiscard]] Instant next_deadline(Instant now) const;
  void answer(engine::Reply reply, ClusterTime now = {});
  // Returns the requests that need the disk. The caller runs read_history_page() for each.
  [[nodiscard]] std::vector<ClientBlockRead> take_history_reads() {
    return std::exchange(history_reads_, {});
  }
  // Answers one of those. Precondition: the page is finished, and a kv::DiffPage is signed.
  void answer_from_disk(const ClientBlockRead& read, Result<HistoryPage> page);
  // Ends all requests that wait.
  void fail_all(ErrorCode writes, ErrorCode reads, const std::string& message);
  // Ends only the polls of watches and their pulses, which are not among pending().
  void end_polls(const Error& error);

  // --- for the requests that the caller serves ---

  // If there is no room, refuses the request and returns nothing.
  [[nodiscard]] std::optional<RequestKey> add_pending(const PendingRequests::Request& request);
  // Forgets the request and returns it. Returns nothing if it has been answered.
  [[nodiscard]] std::optional<PendingRequests::Request> take_pending(RequestKey key) {
    return pending_.take(key);
  }
  void refuse(net::ConnectionId connection, std::uint64_t id, const Error& error);
  void refuse_pending(RequestKey key, const Error& error);  // unless it was answered
  // If the client does not read its replies, answers `overloaded` and returns true.
  [[nodiscard]] bool refuse_unread(net::ConnectionId connection, std::uint64_t id);

  [[nodiscard]] const PendingRequests& pending() const { return pending_; }
  [[nodiscard]] OldClients& old_clients() { return old_clients_; }
  [[nodiscard]] const OldClients& old_clients() const { return old_clients_; }
  // Looks at every waiting request, so only the simulator calls it.
  void check_invariants() const;

 private:
  // Reply bytes of the reads that run at the same time. Linearizable reads share a round of
  // messages between nodes, so more may run together.
  static constexpr std::size_t kLocalReadBytes = std::size_t{4} << 20;
  static constexpr std::size_t kLinearizableReadBytes = std::size_t{16} << 20;

  // All waiting polls together may take this much memory: some 140,000 watches of short keys.
  static constexpr std::size_t kPollBytesMax = std::size_t{96} << 20;

  // What all requests have.
  struct Call {
    net::ConnectionId connection;
    std::uint64_t id = 0;
    std::string_view key;  // of the client
    Instant now;
    Instant deadline;
  };
  struct PendingPoll {
    net::ConnectionId connection;
    std::string key;              // of the client
    wire::ClientRequest request;  // for changes or for messages
    std::size_t bytes = 0;        // of memory, as estimated
    Instant deadline;
  };
  struct PastRead {
    using Query = std::variant<kv::PastQuery, kv::DiffQuery, engine::View>;
    Query query;
    net::ConnectionId connection;
    Instant deadline;
  };
  struct LeaseRead {
    std::string key;  // of the client
    kv::LeaseQuery query;
  };

  // Errors: unauthorized; others, if another node may serve it.
  [[nodiscard]] Result<void> admit(std::string_view key, const wire::ClientRequest& request,
                                   const Moment& moment) const;
  void note_if_old(std::string_view key, const wire::ClientRequest& request, const Moment& moment);
  void take(const Call& call, wire::ExecuteRequest& request);
  void take(const Call& call, wire::GetRequest& request);
  void take(const Call& call, wire::ScanRequest& request);
  void take(const Call& call, wire::ProveRequest& request);
  void take(const Call& call, wire::ViewRequest& request);
  // Returns whether the action is one of the service.
  bool take_action(const Call& call, const wire::AdminRequest& request);
  void prove_unlogged(const Call& call, std::string_view argument);
  // client_history.cpp
  void take(const Call& call, wire::HistoryRequest& request);
  void take(const Call& call, wire::DiffRequest& request);
  void ask_past(const Call& call, PastRead::Query query, kv::Consistency consistency,
                engine::View view);
  // Returns what to read from the disk. Returns nothing if `reply` is the answer; it may have
  // turned that into an error.
  [[nodiscard]] std::optional<HistoryRead> history_read(PastRead::Query query,
                                                        engine::Reply& reply) const;
  [[nodiscard]] std::optional<HistoryRead> past_view_read(const engine::View& view,
                                                          const engine::Reply& reply) const;
  [[nodiscard]] wire::ClientReply reply_of(std::uint64_t id, Height height, HistoryPage page) const;
  // client_watches.cpp
  void take(const Call& call, wire::WatchRequest& request);
  void take(const Call& call, wire::LeasesRequest& request);
  void take(const Call& call, wire::TopicsRequest& request);
  void add_poll(const Call& call, wire::ClientRequest request, engine::Poll poll,
                std::uint32_t wait_ms);
  void answer_poll(PendingPoll poll, engine::Reply reply, ClusterTime now);
  [[nodiscard]] SharedBytes lease_page_for(const LeaseRead& read, const SharedBytes& all,
                                           ClusterTime now) const;
  // client_messages.cpp
  void take(const Call& call, wire::MessagesRequest& request);
  [[nodiscard]] HistoryRead message_read(kv::MessageQuery query);
  void note_take(RequestKey request, const SharedBytes& command);
  // Appends the messages that are in memory, if the reply is that of a kv::Take.
  void add_taken_messages(engine::Reply& reply);
  // client_pulses.cpp
  void subscribe_to_pulses(const Call& call, std::string_view argument);
  void begin_pulses(Instant now, std::vector<engine::ClientRead>& reads);
  void send_pulses(const std::vector<Pulses::Subscription>& due, const engine::Reply& read,
                   ClusterTime now);

  void count_read(kv::Consistency consistency);
  // Queues a read whose reply has about `cost` bytes. Returns nothing if it has refused the read.
  std::optional<RequestKey> add_read(const Call& call, std::size_t cost,
                                     kv::Consistency consistency,
                                     decltype(engine::ClientRead::what)&& what);
  void begin_reads(ReadQueue& queue, Instant now, std::vector<engine::ClientRead>& reads);

  const config::Configuration* configuration_;
  const engine::Replica* replica_;
  Counters* counters_;
  ReplySink* sink_;
  PendingRequests pending_;
  std::vector<engine::ClientCommand> commands_;
  std::unordered_map<RequestKey, PastRead> past_queries_;  // whose read is under way
  std::vector<ClientBlockRead> history_reads_;
  std::unordered_map<RequestKey, LeaseRead> lease_reads_;  // that are under way
  std::unordered_map<RequestKey, std::string> takes_;      // that are under way, with their topics
  std::map<RequestKey, PendingPoll> polls_;
  std::size_t poll_bytes_ = 0;
  std::vector<engine::ClientRead> new_polls_;
  Pulses pulses_;
  OldClients old_clients_;
  std::map<RequestKey, std::vector<Pulses::Subscription>> unconfirmed_pulses_;  // by their read
  std::vector<SharedBytes> new_keys_;  // of gets, to load their paths together
  ReadQueue local_reads_{kLocalReadBytes};
  ReadQueue linearizable_reads_{kLinearizableReadBytes};
};

// When the client stops waiting: after 5 s if it does not say, else after 1 ms to 1 h.
[[nodiscard]] Instant deadline_of(std::uint32_t budget_ms, Instant now);
// Answers the request that the client called `id`.
[[nodiscard]] wire::ClientReply to_client_reply(std::uint64_t id, engine::Reply reply);

}  // namespace paxledger::node
