// One node of a cluster: the event loop between sockets, disk and replica.
#pragma once

#include <atomic>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "config/configuration.hpp"
#include "engine/replica.hpp"
#include "net/peers/peer_transport.hpp"
#include "net/polling/poller.hpp"
#include "net/polling/wakeup.hpp"
#include "net/sockets/context.hpp"
#include "net/sockets/curve.hpp"
#include "net/sockets/drop_counter.hpp"
#include "node/clients/admin.hpp"
#include "node/clients/client_server.hpp"
#include "node/counters.hpp"
#include "node/events.hpp"
#include "node/extensions.hpp"
#include "node/http/http_server.hpp"
#include "node/http/report.hpp"
#include "node/peers/address_keeper.hpp"
#include "node/peers/pending_sends.hpp"
#include "node/service/block_reads.hpp"
#include "node/service/client_service.hpp"
#include "node/signer.hpp"
#include "node/storage/node_storage.hpp"
#include "storage/disk/guarded_disk.hpp"

namespace paxledger::node {

// Data flows one way: socket → wire → replica → (log, blocks, replies) → socket. The thread that
// calls run() owns the replica and all sockets. The threads of the log, the blocks and the HTTP
// server reach it through `events_` and `log_durable_event_`.
//
// Invariants:
//  1. Messages in send_after leave only after storage_ reported their ticket as durable.
//  2. Every accepted request is answered once, unless its connection or the process ends first.
class Node {
 public:
  // Opens the data directory and the ports, and starts the threads. `stop_descriptor`, owned by the
  // caller, becomes readable when the node is to stop. `faults` apply from the first packet on.
  static std::variant<std::unique_ptr<Node>, StartFailure> start(
      config::Configuration configuration, NodeId self, storage::OpenMode mode, int stop_descriptor,
      const std::vector<FaultRequest>& faults = {}, Extensions extensions = {});
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Serves until it is told to stop, then makes everything durable.
  void run();

 private:
  Node(config::Configuration configuration, NodeId self, int stop_descriptor, net::Context context,
       net::Wakeup log_durable_event, std::unique_ptr<EventMailbox> events);

  // Input that one poll takes from peers, and from clients. Small enough that heartbeats leave well
  // before an election timeout, even on a busy machine.
  static constexpr std::size_t kPacketsPerPoll = 256;
  static constexpr std::size_t kRequestsPerPoll = 2048;  // of clients
  static constexpr std::size_t kBytesPerPoll = std::size_t{2} << 20;

  static constexpr std::size_t kAdminBytesPerPoll = std::size_t{1} << 20;
  static constexpr int kReportsWantedMax = 16;

  struct RepairRequest {
    std::optional<Height> first;  // quarantine from here on
    std::string reason;
    enum class Kind : std::uint8_t {
      blocks,    // they have diverged, and come from peers
      state,     // it is built again from the blocks; `first` applies to snapshots only
      install,   // a peer's snapshot is complete
      outdated,  // the directory was put back to an older state
    } kind = Kind::blocks;
    bool starts_over = false;  // as a new incarnation, with an empty log
  };

  // node.cpp: start, the loop, stop
  std::optional<StartFailure> open(storage::OpenMode mode);
  void start_replica(NodeStorage::Opened opened);
  // Waits for input, steps the replica, and carries out its output once, so that everything for one
  // peer, connection or disk travels together.
  void poll_once();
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
  // An estimate that advances without new blocks, too.
  [[nodiscard]] ClusterTime cluster_time() const;
  void carry_out(engine::Output& out);
  void release_durable(engine::Output& out);
  void sign(engine::StateCopy copy);
  void report_disk_state(engine::Output& out);
  void stop_for_version(Version unknown);
  void store_sightings();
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
  void drain_peers(engine::Output& out);
  void tend_connections(engine::Output& out);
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
  // The first block to quarantine after a divergence at or below `at`.
  [[nodiscard]] Height repair_from(Height at);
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
  // Called by the thread of the HTTP server.
  std::optional<Report> ask_for_report();

  // node_clients.cpp: requests of clients
  void drain_clients(engine::Output& out);
  void begin_client_reads();
  // Precondition: the request is pending. Refuses it if too many wait.
  void read_from_disk(ClientBlockRead read);
  void begin_reads(engine::Output& out);
  void serve(net::ConnectionId connection, const wire::ChainRequest& request);
  void serve(net::ConnectionId connection, const wire::AdminRequest& request);
  void change_voters(net::ConnectionId connection, const wire::AdminRequest& request);
  void audit_history(net::ConnectionId connection, const wire::AdminRequest& request);
  void set_fault(net::ConnectionId connection, const wire::AdminRequest& request);
  void start_verify(net::ConnectionId connection, const wire::AdminRequest& request);
  void answer_json(net::ConnectionId connection, std::uint64_t id, std::string json);

  config::Configuration configuration_;  // only its nodes change
  const NodeId self_;
  const int stop_descriptor_;
  const Instant started_;
  Counters counters_;
  Extensions extensions_;

  storage::GuardedDisk disk_;
  bool is_deleted_ = false;  // what disk_ said at the start of this poll
  net::Context context_;
  net::Wakeup log_durable_event_;
  std::unique_ptr<EventMailbox> events_;
  std::atomic<int> reports_wanted_ = 0;  // in the mailbox

  std::unique_ptr<NodeStorage> storage_;
  std::future<std::variant<NodeStorage::Opened, StartFailure>> reopened_;  // during a repair
  std::optional<engine::Replica> replica_;
  std::uint64_t replicas_started_ = 0;
  std::unique_ptr<Signer> signer_;
  std::string damage_;              // found on disk and not repaired yet
  Height repair_from_;              // the first block that was missing when replica_ started
  Ticket reported_;                 // as durable, to the replica
  std::uint64_t log_position_ = 0;  // the same; 0 before the first write of this replica
  std::map<NodeId, paxos::Sighting> stored_sightings_;
  Instant store_sightings_at_;
  engine::DiskChanged disk_state_;  // as reported to the replica
  PendingSends pending_sends_;

  std::optional<net::PeerTransport> peers_;
  std::optional<ClientServer> clients_;
  // With keys. Closed first: sockets wait for its answers before they close.
  std::optional<net::Authenticator> authenticator_;
  net::Poller poller_;
  std::optional<ClientService> service_;
  std::unique_ptr<HttpServer> http_;
  std::unique_ptr<AddressKeeper> address_keeper_;  // with keys

  // Collected within one poll.
  Instant now_;
  Instant applied_at_;          // when there were new blocks last
  Revision nodes_revision_;     // of the nodes that update_nodes() has seen
  bool nodes_changed_ = false;  // the replica hears of it in the next poll

  std::size_t admin_bytes_ = 0;

  BlockReads block_reads_;
  net::LogPacer peer_errors_;
  net::LogPacer dial_errors_{std::chrono::minutes(1)};
  net::LogPacer refused_keys_{std::chrono::minutes(1)};  // a removed node tries for ever
  net::LogPacer disk_errors_;
  // It begins anew with each storage_.
  struct UpkeepLink {
    Instant next_tick;
    Instant next_look;
    upkeep::Situation last;
    bool wants_state = false;
    bool notes_backup = false;
  } upkeep_link_;
  upkeep::Status::Counters upkeep_counters_;  // of the storage that is being reopened
  Height urgent_first_;                       // see upkeep::Situation
  DiskGrowth growth_;
  std::size_t verifications_under_way_ = 0;
  std::optional<RepairRequest> repair_wanted_;
  std::uint64_t repairs_in_a_row_ = 0;
  LostWrites lost_writes_;
  std::optional<Instant> last_repair_;
  std::optional<Instant> stop_by_;
  bool hands_over_ = false;  // it led when it was told to stop
  std::vector<engine::VotersWanted> voters_wanted_;
};

}  // namespace paxledger::node
