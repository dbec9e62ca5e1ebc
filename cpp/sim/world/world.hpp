// A cluster of replicas in one thread. Messages, writes and time move only when the caller says so.
//
// Scenario tests do so step by step, and Simulation (sim/run/simulation.hpp) in an order that
// follows from a seed. The world gives a replica what core/engine/replica.hpp demands of its
// caller, and no more.
//
// `paxledger.sim.World` in Python is a Simulation, not this class.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.hpp"
#include "core/engine/io.hpp"
#include "core/engine/replica.hpp"
#include "core/engine/settings.hpp"
#include "core/kv/commands/command.hpp"
#include "sim/checks/checkpoint_check.hpp"
#include "sim/checks/coordination.hpp"
#include "sim/checks/excuses.hpp"
#include "sim/checks/promptness.hpp"
#include "sim/checks/safety.hpp"
#include "sim/checks/version_check.hpp"
#include "sim/disk/node_disk.hpp"
#include "sim/world/event.hpp"

namespace paxledger::sim {

struct Options {
  std::uint32_t nodes = 3;  // named 1 … nodes
  Timing timing;
  Limits limits;
  std::uint8_t work_bits = 0;
  DiskOptions disk;
  Seed seed{1};
  Version program_version = kv::kVersionMax;  // of all nodes, until they get another program
  std::optional<std::uint64_t> id_base;       // see engine::Settings
  std::vector<std::uint64_t> preferred;       // the nodes that `prefer_leader` names
};

// A message in flight, until it is delivered or dropped.
struct InFlight {
  std::uint64_t id = 0;
  NodeId from;
  NodeId to;
  paxos::Message message;
  Instant sent;
  Instant due;                                  // when it arrives, if Simulation decides that
  bool delayed = false;                         // it never arrives sooner
  Incarnation incarnation = kFirstIncarnation;  // of `from`
  std::uint64_t log_position = 0;               // the same
  Version cluster_version = kFirstVersion;      // the same
};

// A pending request of a client.
struct Request {
  RequestKey key;
  NodeId node;
  std::uint64_t start = 0;  // which start of the node
  Instant invoked;
  Instant wait_ends;  // by the node's clock, once the node has it
  Instant deadline;   // the same in the world's time, at the rate of that clock now
  // A command:
  std::optional<SessionId> session;
  Sequence sequence;
  bool is_take = false;  // The node adds the bytes of messages to its result.
  // A read:
  std::string read_key;  // or the prefix of a scan
  bool scan = false;
  std::string scan_after;
  std::size_t scan_max = 0;
  bool linearizable = false;
  std::optional<engine::View> view;
  std::optional<kv::ChangeQuery> poll;
  bool is_turn = false;  // of that poll; sim/run/queue.hpp judges it
  Revision newest;       // when the poll was asked for
  std::optional<engine::Prove> proof;
  Height floor;             // was decided when the proof was asked for
  bool is_modelled = true;  // The model knows neither system keys nor lists of leases and topics.
  // Or a change of the voters:
  bool voters = false;
  // Or a move of the lead to this node, away from this ballot:
  NodeId leader;
  paxos::Ballot ballot;
};

struct Answered {
  Request request;
  engine::Reply reply;
};

// Callbacks; all may be empty.
struct Listeners {
  std::function<void(const Event&)> event;
  bool texts = true;                    // whether events are told with their text, which costs time
  std::function<void(InFlight&)> sent;  // may set when it is due
  std::function<void(NodeId)> process_ended;  // on a machine that still runs
  std::function<void(NodeId)> write_begun;    // the node's log has one more pending write
  std::function<void(NodeId)> load_asked;     // the node waits for one more BlocksLoaded
  std::function<void(NodeId)> sync_asked;     // the node waits for BlocksSynced
  std::function<void(NodeId, std::uint64_t)> task_added;  // for run_task()
  // The same for a job of the upkeep, which wants to wait for the given duration first.
  std::function<void(NodeId, std::uint64_t, Duration)> job_added;
  std::function<void(const Answered&)> answered;
  // The replica of the node is about to end, and answers no more. If the node only reopens its
  // files, its process and its connections stay.
  std::function<void(NodeId, bool is_reopening)> replica_ends;
};

// Not thread-safe. violations() collects what breaks a rule of one of the checkers.
class World {
 public:
  World(Options options, Listeners listeners);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // --- time. `time` never falls. Each node's clock is off by its own constant.
  [[nodiscard]] Instant now() const { return now_; }
  void set_now(Instant time);
  // The node's wall clock jumps.
  void shift_wall(NodeId node, std::int64_t microseconds);
  // From now on the node's clocks run faster by `ppm` parts per million (slower if negative).
  // Precondition: |ppm| <= kClockRatePpmMax.
  static constexpr std::int64_t kClockRatePpmMax = 950'000;
  void set_clock_rate(NodeId node, std::int64_t ppm);
  [[nodiscard]] std::int64_t clock_rate(NodeId node) const;
  // In the world's time. never() if the node is down.
  [[nodiscard]] Instant deadline(NodeId node) const;
  void fire(NodeId node);

  // --- network
  [[nodiscard]] const std::map<std::uint64_t, InFlight>& in_flight() const { return in_flight_; }
  // Does nothing if there is no such message any more. Lost if the link is cut or the node is down.
  void deliver(std::uint64_t id);
  // Several messages to one node in one turn of its event loop: one Output for all.
  void deliver_together(const std::vector<std::uint64_t>& ids);
  void drop(std::uint64_t id);
  // Precondition: it is in flight.
  void delay(std::uint64_t id, Instant due) {
    in_flight_.at(id).due = due;
    in_flight_.at(id).delayed = true;
  }
  std::uint64_t duplicate(std::uint64_t id);
  // Takes a message out; resubmit() sends it on. Precondition: it is in flight.
  InFlight withdraw(std::uint64_t id);
  void resubmit(InFlight flight);
  // close_connection() and report_busy() do nothing if the node is down.
  void close_connection(NodeId node, NodeId peer);
  void report_busy(NodeId node, const engine::LinkBusy& busy);
  void cut(NodeId from, NodeId to) { cut_.insert({from, to}); }
  void mend(NodeId from, NodeId to) { cut_.erase({from, to}); }
  void mend_all() { cut_.clear(); }
  [[nodiscard]] bool is_cut(NodeId from, NodeId to) const { return cut_.contains({from, to}); }

  // --- disks. With an instant disk, all disk work and all tasks complete within the step.
  void set_instant_disk(NodeId node, bool instant);
  // Completes the `count` oldest pending writes and reports only the last ticket (group commit).
  void complete_writes(NodeId node, std::size_t count);
  void serve_load(NodeId node);
  // Does nothing if the node did not ask for it.
  void serve_sync(NodeId node);
  // As NodeDisk::sync_blocks(); a node whose disk fails ends.
  void sync_blocks(NodeId node);
  // Does one piece of background work, unless the node has ended since. With `chaos` the node may
  // crash during it.
  void run_task(NodeId node, std::uint64_t number, Prng* chaos = nullptr);
  [[nodiscard]] NodeDisk& disk(NodeId node);
  [[nodiscard]] const NodeDisk& disk(NodeId node) const;
  // Whether the disk had lost blocks at the last start, and does not have them again.
  [[nodiscard]] bool lacks_lost_blocks(NodeId node) const;

  // --- faults
  // A power failure, and the end of the process alone; see NodeDisk.
  void crash(NodeId node, Prng* chaos, std::optional<SimulatedDisk::Unsynced> unsynced = {});
  void kill(NodeId node, Prng* chaos);
  // A node whose disk refuses stays down.
  void restart(NodeId node);
  void wipe(NodeId node);
  // Precondition of both: the node is down. It refuses to start if the program is too old.
  void install(NodeId node, Version program);
  // The node must not vote before it has found out.
  void restore(NodeId node, std::unique_ptr<SimulatedDisk> copy);
  [[nodiscard]] Version program(NodeId node) const;
  // The newest program that any node has had.
  [[nodiscard]] Version newest_program() const { return newest_program_; }
  // Rewrites the blocks of a node that is down, from `from` on. The node's answers are not checked
  // until it has found out.
  void forge(NodeId node, Height from);
  [[nodiscard]] bool forged(NodeId node) const;
  // Adds a key to the state of a running node.
  void corrupt_memory(NodeId node);
  // As NodeDisk::forge_snapshot().
  void forge_snapshot(NodeId node, const std::string& key);
  // One of these two happened, and the node has not rebuilt its state yet.
  [[nodiscard]] bool has_wrong_state(NodeId node) const;
  // From now on messages may arrive that no node sent, and nodes may accuse each other.
  void allow_accusations() { accusations_allowed_ = true; }
  [[nodiscard]] bool running(NodeId node) const;
  [[nodiscard]] std::optional<Instant> restarted_at(NodeId node) const;

  // --- the history on the disks (world_history.cpp)
  [[nodiscard]] Duration upkeep_tick() const { return options_.timing.election_timeout; }
  // Precondition: the node runs.
  [[nodiscard]] const upkeep::Status& upkeep_status(NodeId node) const;
  // The node begins to read all its files, and repairs what it finds.
  void verify(NodeId node);
  // Damages one file of the node, if other nodes have good copies and can be asked for them.
  void rot(NodeId node, Prng& random);
  // Runs a fault that may take a last copy from the node's disk. The nodes are not blamed for that.
  void destroy(NodeId node, const std::function<void()>& fault);
  [[nodiscard]] const Excuses& excuses() const { return excuses_; }
  void count_excuse(Excuse excuse) { excuses_.count(excuse); }
  // No node has pruned this block, or was told to.
  [[nodiscard]] Height first_kept() const;
  // Nor does the setting allow that, wherever the files of a node end.
  [[nodiscard]] Height first_promised() const;
  // Every node can read the state at this revision and all later changes, or says `repairing`.
  [[nodiscard]] Revision first_promised_revision() const;
  [[nodiscard]] std::vector<Inventory> inventories() const;
  // Some disk must have each part of the history from first_kept() on, and each block with a kept
  // message, unless it is excused.
  void check_copies(const std::vector<Inventory>& disks);
  // No file may have a value that the node claims to have pruned. Precondition: it runs.
  void check_erasure(NodeId node);
  // Reads blocks, outcomes and changes from block `first` on, and compares them with the model.
  // Errors: the node's refusal.
  Result<void> read_history(NodeId node, Height first, bool with_previous);

  // --- the blocks of kept messages (world_messages.cpp)
  // As `paxledger prune` does first: for a few ticks, the node asks the leader to drop or carry the
  // messages below this block.
  void ask_to_free(NodeId node, Height first);
  // Tells whether some kept message is in the files of no other node.
  [[nodiscard]] bool has_last_copy_of_message(NodeId node) const;
  // Reads those blocks, and compares them. Precondition: the node runs. Errors: its refusal.
  Result<void> read_kept_messages(NodeId node);

  // --- clients
  // The key of the next request. Its answer may come before the call that makes it returns.
  [[nodiscard]] RequestKey next_request() const { return RequestKey(next_request_ + 1); }
  // A paused node takes no requests. They wait until it resumes, and their timeouts start then.
  void set_paused(NodeId node, bool paused);
  RequestKey propose(NodeId node, const kv::Command& command, Duration max_wait);
  std::vector<RequestKey> propose(NodeId node, const std::vector<kv::Command>& commands,
                                  Duration max_wait);
  RequestKey read(NodeId node, const std::string& key, kv::Consistency consistency,
                  Duration max_wait);
  RequestKey scan(NodeId node, const std::string& prefix, const std::string& after,
                  std::size_t count_max, kv::Consistency consistency, Duration max_wait,
                  Height at = {});
  RequestKey view(NodeId node, const engine::View& what, Duration max_wait);  // linearizable
  // The poll waits up to `wait` for a change.
  RequestKey poll(NodeId node, engine::Poll what, Duration wait, Duration max_wait);
  // A client has heard that what it sent at `sent` has granted or renewed the lease.
  void lease_confirmed(LeaseId lease, Instant sent, Duration ttl);
  // A linearizable read with a proof.
  RequestKey prove(NodeId node, const engine::Prove& what, Duration max_wait);
  // An operator asks `node` to make these the voters.
  RequestKey change_voters(NodeId node, std::vector<NodeId> voters, Duration max_wait);
  // An operator asks `node`, which should be the leader, to let `wanted` lead.
  RequestKey lead(NodeId node, NodeId wanted, Duration max_wait);
  // The process of `node` is about to stop.
  void hand_over(NodeId node);
  // To be called whenever time has moved, before anything else happens: every request of a running
  // node must have been answered `slack` after its deadline, or after the node resumed.
  void check_overdue(Duration slack);
  [[nodiscard]] std::size_t open_requests() const { return open_.size(); }
  [[nodiscard]] bool is_open(RequestKey request) const { return open_.contains(request); }

  // --- the real service of clients (world_service.cpp)
  [[nodiscard]] bool paused(NodeId node) const;
  // Returns what the node's own clock shows. The deadlines of submit() are by this clock.
  [[nodiscard]] Instant clock(NodeId node) const;
  // The requests get new keys, from next_request() on. Precondition of these three: the node runs,
  // and is not paused.
  void submit(NodeId node, std::vector<engine::ClientCommand> commands);
  void submit(NodeId node, std::vector<engine::ClientRead> reads);
  // Runs `work` as the block thread would, unless the disk fails first and ends the node.
  void use_upkeep(NodeId node, const std::function<void(upkeep::Upkeep&)>& work);
  // Reports what happens to a simulated program to the listeners and the trace hash.
  void note_program(const std::string& text);

  // --- looking
  [[nodiscard]] const std::vector<NodeId>& nodes() const { return ids_; }
  [[nodiscard]] engine::Status status(NodeId node) const;
  [[nodiscard]] const engine::Replica& replica(NodeId node) const;
  [[nodiscard]] const AgreedHistory& history() const { return safety_.history(); }
  [[nodiscard]] const CheckpointCheck& checkpoints() const { return checkpoints_; }
  [[nodiscard]] const CoordinationCheck& coordination() const { return coordination_; }
  [[nodiscard]] const VersionCheck& versions() const { return versions_; }
  [[nodiscard]] const std::vector<std::string>& violations() const { return safety_.violations(); }
  [[nodiscard]] ClusterId cluster() const { return cluster_; }
  // Returns a hash of everything that has happened so far.
  [[nodiscard]] std::uint64_t trace_hash() const { return hash_.value(); }
  // Reports a fault to the listeners and the trace hash.
  void note_fault(NodeId node, std::string_view name, const std::string& text);

 private:
  struct Node;
  class UpkeepHost;

  // Why a node restarts itself, and up to which height it knew blocks.
  struct Repair {
    std::string reason;
    Height through;
    bool checks_state = false;
  };
  // Background work, and what the replica is told of it.
  using Task = std::function<std::optional<engine::Input>()>;

  Node& node(NodeId id);
  [[nodiscard]] const Node& node(NodeId id) const;
  void start(Node& node, const Repair& repair);
  void go_down(Node& node, bool is_reopening = false);
  void repair(Node& node, const std::string& reason);
  void reopen(Node& node, const Repair& repair);
  bool end_if_failed(Node& node);
  void tell_disk(Node& node);
  [[nodiscard]] Timestamp wall(const Node& node) const;
  void step(Node& node, std::vector<engine::Input> inputs);
  void handle(Node& node, engine::Output out);
  void settle(Node& node);
  void check_node(Node& node);
  void hand_over(Node& node, engine::Persist write);
  void leave(Node& node, paxos::Envelope envelope);
  void answer(Node& node, engine::Reply reply);
  void check_reply(const Answered& answered);
  void check_result(const Request& request, kv::CommandResult result);
  void check_change_is_safe(NodeId answered);
  void check_forged_reply(const Node& node, const Answered& answered);
  Request& open_request(Node& node);
  Instant begin_wait(Node& node, RequestKey key, Duration max_wait);
  // Calls `input` when the node takes the request: now, or when it resumes.
  void hand_in(Node& node, std::function<engine::Input()> input);
  [[nodiscard]] Instant local_now(const Node& node) const;
  // Adds the event to the trace hash and reports it. The text is only made for a listener.
  template <class Text>
  void note(Event event, const Text& text) {
    event.at = now_;
    hash_.add(static_cast<std::uint64_t>(now_.since_origin().count()));
    hash_.add(static_cast<std::uint64_t>(event.kind) << 32 | event.node.value());
    hash_.add(event.id);
    if (!listeners_.event) return;
    if (listeners_.texts) event.text = text();
    listeners_.event(event);
  }
  [[nodiscard]] bool wants_texts() const { return listeners_.event && listeners_.texts; }
  void note_message(Event::Kind kind, const InFlight& flight, const char* why);
  void note_notice(Node& node, const engine::Notice& notice);
  void check_promptness(const Node& node, bool led);
  void check_repair(const Node& node);
  void check_backlog(const Node& node, const engine::Persist& write);
  [[nodiscard]] static PromptnessCheck::State standing(const Node& node);
  [[nodiscard]] static std::uint64_t value_bytes_of(const engine::Persist& write);
  // `text` names its rule; nothing is wrong if it is empty.
  void report_violation(const Node& node, const std::string& text);

  // --- world_versions.cpp
  void raise_directory(Node& node, Version version);
  void tell_directory(Node& node);
  void end_for_version(Node& node, const engine::Output& out);
  void start_over(Node& node);

  // --- world_background.cpp
  void add_task(Node& node, Task task);
  void add_job(Node& node, Duration delay, Task task);
  void add_tasks(Node& node, engine::Output& out);
  void note_task(const Node& node, std::string_view kind, const char* text, Height height);
  engine::StateHashed hash_state(Node& node, const engine::StateCopy& copy);
  void write_snapshot(Node& node, const engine::StateCopy& copy);
  void check_history_is_kept(const Node& node);
  void rebuild_state(Node& node, Height at);

  // --- world_history.cpp
  void follow_upkeep(Node& node);
  // Leaves out the parts that are excused.
  [[nodiscard]] std::vector<HistoryPart> lost_parts(const std::vector<Inventory>& disks,
                                                    Height first) const;
  void note_loss(Excuse excuse, const std::string& why);
  Result<void> compare_blocks(Node& node, Height first);
  Result<void> compare_changes(Node& node, Height first, bool with_previous);

  // --- world_messages.cpp
  // The node has pruned the blocks below `first`.
  void check_pin(const Node& node, Height first);
  // The node says that it has all kept messages.
  void check_readiness(const Node& node);

  Options options_;
  Listeners listeners_;
  ClusterId cluster_;
  paxos::Membership first_;  // the voters of the new cluster
  SafetyCheck safety_;
  PromptnessCheck promptness_;
  CheckpointCheck checkpoints_{cluster_};
  VersionCheck versions_;
  Version newest_program_ = options_.program_version;
  CoordinationCheck coordination_;

  std::vector<NodeId> ids_;
  std::vector<std::unique_ptr<Node>> nodes_;  // by id, from 1
  std::map<std::uint64_t, InFlight> in_flight_;
  std::set<std::pair<NodeId, NodeId>> cut_;
  std::map<RequestKey, Request> open_;
  Instant first_deadline_;  // none of open_ is earlier
  Instant now_{kBegin};
  std::uint64_t next_message_ = 0;
  std::uint64_t next_request_ = 0;
  std::uint64_t next_task_ = 0;
  bool accusations_allowed_ = false;  // blocks were rewritten, or messages made up
  Height pruned_below_{1};            // by any node
  Excuses excuses_;
  Excuses taken_;  // parts that faults took, which are excused if they do not return
  TraceHash hash_;
};

}  // namespace paxledger::sim
