// One node of a cluster: the event loop between sockets, disk and replica.
//
// The replica (core/engine/replica.hpp) decides everything, but does no I/O. One poll of the loop
// waits for input, steps the replica with all of it, and then carries out the collected output.
// Start reading at poll_once() and carry_out() in node.cpp.
//
// A node is in one of four conditions:
//  - It serves.
//  - It reopens: another thread reads the directory again, after which the node gets a new storage
//    and a new replica (storage/node_repair.cpp).
//  - Its directory was deleted, and it keeps its state for a backup (storage/node_deleted.cpp).
//  - It stops: it hands the lead over, and answers the requests that it has accepted.
#pragma once

#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "core/engine/replica.hpp"
#include "disk/storage/disk/guarded_disk.hpp"
#include "network/config/configuration.hpp"
#include "network/net/peers/peer_transport.hpp"
#include "network/net/polling/poller.hpp"
#include "network/net/polling/wakeup.hpp"
#include "network/net/sockets/context.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/drop_counter.hpp"
#include "network/net/status/status_server.hpp"
#include "servers/node/clients/admin.hpp"
#include "servers/node/clients/client_server.hpp"
#include "servers/node/counters.hpp"
#include "servers/node/events.hpp"
#include "servers/node/http/report.hpp"
#include "servers/node/http/report_requests.hpp"
#include "servers/node/peers/address_keeper.hpp"
#include "servers/node/peers/pending_sends.hpp"
#include "servers/node/service/block_reads.hpp"
#include "servers/node/service/client_service.hpp"
#include "servers/node/signer.hpp"
#include "servers/node/storage/log_writes.hpp"
#include "servers/node/storage/node_storage.hpp"
#include "servers/node/storage/repairs.hpp"
#include "servers/node/storage/upkeep_link.hpp"
#include "servers/node/tracing/trace_recorder.hpp"

namespace paxledger::node {

// Data flows one way: socket → wire → replica → (log, blocks, replies) → socket. The thread that
// calls run() owns the replica and all sockets. The threads of the log, the blocks and the HTTP
// server reach it through `events_` and `log_durable_event_`.
//
// Invariants:
//  1. Messages in send_after leave only after storage_ reported their ticket as durable.
//  2. Every accepted request is answered once, unless its connection or the process ends first.
//  3. Between two polls, the node either has a storage or reopens it, and no repair or change of
//     the voters waits to begin.
class Node {
 public:
  // Opens the data directory and the ports, and starts the threads. `stop_descriptor`, owned by the
  // caller, becomes readable when the node is to stop. `faults` apply from the first packet on.
  static std::variant<std::unique_ptr<Node>, StartFailure> start(
      config::Configuration configuration, NodeId self, storage::OpenMode mode, int stop_descriptor,
      const std::vector<FaultRequest>& faults = {}, TraceLog trace_log = TraceLog::nothing);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Serves until it is told to stop, then makes everything durable.
  void run();

 private:
  Node(config::Configuration configuration, NodeId self, int stop_descriptor, net::Context context,
       net::Wakeup log_durable_event, std::unique_ptr<EventMailbox> events, TraceLog trace_log);

  // Limits on the input that one poll takes from peers, and from clients. So heartbeats leave
  // well before an election timeout, even on a busy machine.
  static constexpr std::size_t kPacketsPerPoll = 256;
  static constexpr std::size_t kRequestsPerPoll = 2048;  // of clients
  static constexpr std::size_t kBytesPerPoll = std::size_t{2} << 20;

  static constexpr std::size_t kAdminBytesPerPoll = std::size_t{1} << 20;

  // The file `sightings` says how far each peer's log had come (disk/storage/sightings_file.hpp).
  struct StoredPeerLogPositions {
    std::map<NodeId, paxos::PeerLogPosition> on_disk;
    Instant next_look;
  };

  // A secured cluster keeps its list of nodes in the replicated state.
  struct NodeList {
    std::unique_ptr<AddressKeeper> keeper;
    Revision revision;         // update_nodes() has seen this revision of the list.
    bool has_changed = false;  // The replica hears of it in the next poll.
  };

  struct AdminWork {
    std::size_t reply_bytes = 0;                      // size of the replies of this poll
    std::size_t verifications = 0;                    // verifications under way
    std::vector<engine::VotersWanted> voters_wanted;  // The replica gets them after the commands.
    std::vector<engine::LeadWanted> leads_wanted;     // The replica gets these last.
  };

  // Each limits how often one kind of trouble is logged.
  struct LogPacers {
    net::LogPacer peer_errors;
    net::LogPacer dial_errors{std::chrono::minutes(1)};
    net::LogPacer refused_keys{std::chrono::minutes(1)};  // A removed node tries for ever.
    net::LogPacer disk_errors;
  };

  struct Shutdown {
    Instant deadline;
    bool hands_over = false;  // The node led when it was told to stop.
  };

  // node.cpp: start, the loop, stop
  std::optional<StartFailure> open(storage::OpenMode mode);
  void start_replica(NodeStorage::Opened opened);
  // Waits for input, steps the replica, and carries out its output once, so that everything for one
  // peer, connection or disk travels together.
  void poll_once();
  void check_invariants() const;
  struct Ready {
    bool peers = false;
    bool clients = false;
    bool log_durable = false;
    bool events = false;
    bool stop = false;
    bool dialers = false;      // a connection to a peer needs attention
    bool connections = false;  // someone with a key wants to connect
  };
  [[nodiscard]] Ready wait();
  void warn_if_late(Duration late) const;
  // Estimates the cluster time, which thus advances without new blocks, too.
  [[nodiscard]] ClusterTime cluster_time() const;
  void carry_out(engine::Output& out);
  void release_durable(engine::Output& out);
  void sign(engine::StateCopy copy);
  void report_disk_state(engine::Output& out);
  void report_old_clients(engine::Output& out);
  void stop_for_version(Version unknown);
  void store_peer_log_positions();
  void begin_to_stop(engine::Output& out);
  [[nodiscard]] bool has_work() const;
  void stop();
  void flush_replies();

  [[nodiscard]] Height height() const { return replica_->applied().height(); }

  // node_addresses.cpp
  std::optional<StartFailure> open_ports();
  // Takes the nodes of the cluster from the replicated state, if it has newer ones.
  void update_nodes();
  // Lets known keys connect.
  void admit_connections();

  // node_peers.cpp
  // Queues messages until the next flush. All messages for peers pass through here.
  void post(std::vector<paxos::Envelope> envelopes);
  void drain_peers(engine::Output& out);
  void maintain_connections(engine::Output& out);
  void report_busy_links(engine::Output& out);

  // node_repair.cpp
  // Quarantines diverged history and reads the directory again, in another thread. Until that is
  // done there is no storage_: the node refuses requests, answers HTTP, and ignores its peers. The
  // new replica does not vote until its peers sent what is missing.
  void repair(RepairRequest request);
  std::variant<NodeStorage::Opened, StartFailure> reopen(std::unique_ptr<NodeStorage> old,
                                                         const RepairRequest& request,
                                                         Height known);
  [[nodiscard]] bool is_reopening() const { return reopened_.valid(); }
  void poll_while_reopening(const Ready& ready);
  void finish_reopening();
  void dismiss_lost_writes(net::ConnectionId connection, const wire::AdminRequest& request);
  void take(LostWritesChanged& event);

  // node_snapshots.cpp
  void carry_out_snapshots(engine::Output& out);
  [[nodiscard]] bool may_install(NodeId from, const paxos::SnapshotPiece& piece);
  void take(SnapshotRead& event, engine::Output& out);
  void take(SnapshotReceived& event, engine::Output& out);

  // node_deleted.cpp
  void notice_deletion();
  // A thread of the storage calls this before it would end the process. It may take seconds.
  [[nodiscard]] bool failure_is_deletion();
  void announce_no_holdings();
  // Returns false if the request needs no files.
  bool answer_without_files(net::ConnectionId connection, const wire::AdminRequest& request);

  // node_upkeep.cpp
  void tick_upkeep();
  void follow_growth(const kv::PruneMark& mark);
  void prune_urgently(net::ConnectionId connection, const wire::AdminRequest& request);
  void carry_for_prune(net::ConnectionId connection, const wire::AdminRequest& request);
  void note_backup(net::ConnectionId connection, const wire::AdminRequest& request);
  void take(BackupNoted& event, engine::Output& out);
  void take(UpkeepSends& event, engine::Output& out);
  void take(UpkeepTells& event, engine::Output& out);
  void take(StateWanted& event, engine::Output& out);
  void take(MemoryCorrupt& event, engine::Output& out);

  // node_events.cpp: events of other threads
  void take_events(engine::Output& out);
  void take(BlocksRead& event, engine::Output& out);
  void take(HistoryAnswered& event);
  void take(ChainVerified& event);
  void take(ReportWanted& event);
  void log_disk_error(std::string_view what, const Error& error);
  [[nodiscard]] Report report() const;
  // The thread of the HTTP server calls this.
  std::optional<Report> ask_for_report();

  // node_clients.cpp: requests of clients
  void drain_clients(engine::Output& out);
  void begin_client_reads();
  // Queues a read for the block thread, or refuses it if too many wait. Its request must be
  // pending.
  void read_from_disk(ClientBlockRead read);
  // Why the block thread cannot answer, if it cannot.
  [[nodiscard]] std::optional<Error> obstacle_to_reads();
  // Sends clients to another node while the block thread hangs, or after it has ended.
  void refuse_reads_if_stalled();
  void begin_reads(engine::Output& out);
  void serve(net::ConnectionId connection, const wire::ChainRequest& request);
  void serve(net::ConnectionId connection, std::string_view key, const wire::AdminRequest& request);
  void answer_status(net::ConnectionId connection, std::string_view key, std::uint64_t id);
  void change_voters(net::ConnectionId connection, const wire::AdminRequest& request);
  void move_lead(net::ConnectionId connection, const wire::AdminRequest& request);
  void audit_history(net::ConnectionId connection, const wire::AdminRequest& request);
  void read_for_backup(net::ConnectionId connection, const wire::AdminRequest& request);
  void set_fault(net::ConnectionId connection, const wire::AdminRequest& request);
  void answer_trace(net::ConnectionId connection, const wire::AdminRequest& request);
  void start_verify(net::ConnectionId connection, const wire::AdminRequest& request);
  void answer_json(net::ConnectionId connection, std::uint64_t id, std::string json);

  // Members are destroyed from the last to the first, so each comes after those that it uses.
  config::Configuration configuration_;  // only its nodes change
  std::string shared_settings_;          // as the file has them, for machines that join
  const NodeId self_;
  const int stop_descriptor_;
  const Instant started_;
  Counters counters_;
  TraceRecorder trace_;
  Instant now_;  // The loop reads the clock once in each poll.

  // The other parts and their threads use these.
  storage::GuardedDisk disk_;
  // Null without an archive. Outlives each storage, because an operation that hangs may too.
  std::unique_ptr<storage::Disk> archive_disk_;
  bool is_deleted_ = false;  // `disk_` said so at the start of this poll.
  net::Context context_;
  net::Wakeup log_durable_event_;
  std::unique_ptr<EventMailbox> events_;
  ReportRequests report_requests_;

  // --- The storage ---
  std::unique_ptr<NodeStorage> storage_;
  upkeep::Status::Counters upkeep_counters_;  // carried from the old storage to the new one
  std::future<std::variant<NodeStorage::Opened, StartFailure>> reopened_;
  LogWrites log_writes_;
  StoredPeerLogPositions peer_log_positions_;
  UpkeepLink upkeep_link_;
  DiskRoom room_;
  Repairs repairs_;

  // --- The replica ---
  std::optional<engine::Replica> replica_;
  std::uint64_t replicas_started_ = 0;
  Instant applied_at_;  // The replica last applied a block at this time.
  std::unique_ptr<Signer> signer_;

  // --- The network ---
  std::shared_ptr<net::LocalGuard> guard_;  // null if each port has a key or a token
  std::optional<net::PeerTransport> peers_;
  std::optional<ClientServer> clients_;
  // Only a secured cluster has it. It closes first, because sockets would wait for its answers.
  std::optional<net::Authenticator> authenticator_;
  net::Poller poller_;
  std::optional<ClientService> service_;
  std::unique_ptr<net::StatusServer> http_;
  NodeList node_list_;
  BlockReads block_reads_;
  std::set<RequestKey> reads_in_block_thread_;  // Their clients still wait for an answer.
  AdminWork admin_;
  bool is_version_held_ = false;  // as last reported to the replica

  LogPacers pacers_;
  std::optional<Shutdown> shutdown_;
};

}  // namespace paxledger::node
