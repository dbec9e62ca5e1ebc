// A World with a network, disks, clocks and clients that move it in virtual time. Everything that
// happens follows from a plan: equal plans give equal runs.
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
#include "base/time.hpp"
#include "sim/faults/fault.hpp"
#include "sim/faults/random_faults.hpp"
#include "sim/plan/profile.hpp"
#include "sim/plan/run.hpp"
#include "sim/run/clients.hpp"
#include "sim/run/event_queue.hpp"
#include "sim/run/network.hpp"
#include "sim/run/operator.hpp"
#include "sim/run/probes.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

class Programs;
class TimedRequests;

// Not thread-safe; many simulations may run in one process, each on its own thread. Within a
// CatchInvariants (sim/checks/broken_invariant.hpp) every function that moves time may throw
// BrokenInvariant; after that only its result and its state may be read.
class Simulation {
 public:
  using Watcher = std::function<void(const Event&)>;

  // `texts`: whether events come with their text, which costs time.
  explicit Simulation(Plan plan, Watcher watcher = {}, bool texts = true);
  ~Simulation();
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  // Times are counted from the beginning of the run.
  void at(Duration when, Fault fault);
  // Carries out the fault now.
  void apply(const Fault& fault);
  // Sends one request to a node, now. Returns its place in the clients' history. Precondition: the
  // node runs; one that is paused takes the request when it resumes.
  std::size_t request(NodeId node, Operation::Kind kind, std::string key, std::string value,
                      Duration timeout);

  // Lets time pass until an instant at which nothing else happens. A fault that is applied then
  // gives the same run as a script with it.
  void leave_instant();
  // One more event, if there is one up to `end`; else false.
  bool step(Duration end);
  // All events up to `end`, or until a guarantee is violated.
  void run_until(Duration end);
  [[nodiscard]] Duration now() const { return world_->now() - began_; }
  // The number of events so far. Unlike the time, it tells the events of one instant apart.
  [[nodiscard]] std::uint64_t events_done() const { return events_done_; }

  // Heals everything, demands progress, waits for the clients and judges the run. `poll` is called
  // every few simulated milliseconds; it may throw to end the call, and another call starts over.
  RunResult finish(std::function<void()> poll = {});

  [[nodiscard]] bool failed() const { return !result_.failure.empty(); }
  [[nodiscard]] const std::string& failure() const { return result_.failure; }
  [[nodiscard]] const World& world() const { return *world_; }
  [[nodiscard]] const Clients& clients() const { return clients_; }
  // Returns null if the plan has no programs.
  [[nodiscard]] const Programs* programs() const { return programs_.get(); }
  // Returns null unless the plan has `work.timed`.
  [[nodiscard]] const TimedRequests* timed_requests() const { return timed_.get(); }
  // Returns the running node that leads with the highest ballot, or kNobody.
  [[nodiscard]] NodeId leader() const;
  // The answer to the last fault of the kind `lead`, with the code `ok` if the node leads.
  [[nodiscard]] const std::optional<Error>& lead_reply() const { return lead_reply_; }
  // Returns the kinds of commands that the phase of the mirror has sent.
  [[nodiscard]] const std::set<kv::CommandKind>& mirror_commands() const {
    return mirror_commands_;
  }
  // Counts the messages that the successor of the cluster has got from a restore.
  [[nodiscard]] std::uint64_t restored_messages() const { return restored_messages_; }
  // All faults so far, those of the script and random ones.
  [[nodiscard]] const std::vector<TimedFault>& faults() const { return done_; }
  // Whether any fault was more than a cluster can survive (RandomFaults::allows).
  [[nodiscard]] bool beyond_limits() const { return beyond_limits_; }
  [[nodiscard]] bool paused(NodeId node) const {
    return hosts_.at(node).paused_until > world_->now();
  }
  // What faults do to the link, a cut aside.
  [[nodiscard]] LinkEffect effect_on(const Link& link) const { return network_.effect_on(link); }
  [[nodiscard]] const Plan& plan() const { return plan_; }

 private:
  // The phases at the end of a run, each in its file in cpp/sim/phases. The first ones use the
  // run's own cluster.
  class EndPhase;
  class LastingFaults;
  class Recovery;
  class Upgrade;
  class Healing;
  class DirectoryRestore;
  class SlowLinks;
  class CheckpointTrial;
  class Forgery;
  // The others each start a new cluster.
  class ScriptedCluster;
  class Successor;
  class Mirroring;
  class FullQueue;
  class Distance;
  class LeaderTrial;

  static constexpr Duration kClientsSettle = std::chrono::seconds(20);
  static constexpr Duration kWriteTimeout = std::chrono::milliseconds(1500);
  static constexpr const char* kLargeKey = "huge";  // the key that write_large() writes

  // The machine that a node runs on.
  struct Host {
    Duration timer_lag{0};  // of the event loop
    Instant paused_until;
    std::vector<std::function<void()>> held;  // what happens when the pause ends
    Instant disk_slow_until;
    Instant disk_full_until;
    bool waits_for_room = false;  // complete() is due for a full disk
  };

  Listeners listeners();
  void at_time(Instant when, std::function<void()> what) { events_.add(when, std::move(what)); }
  void after(Duration delay, std::function<void()> what) {
    at_time(world_->now() + delay, std::move(what));
  }
  [[nodiscard]] Instant time_of(Duration since_begin) const { return began_ + since_begin; }
  // Now, or when the pause of the node ends.
  template <class What>
  bool hold_while_paused(NodeId node, What what);

  void sent(InFlight& flight);
  void transmit(InFlight& flight);
  // The messages in the stalled lanes of the link are sent again, or lost with their connection.
  void resend_stalled(const Link& link);
  void drop_stalled(const Link& link);
  void arrive(std::uint64_t id);
  void process_ended(NodeId node);
  // The sender of the link sees its connection closed.
  void close_connection(const Link& link);
  void report_busy_links(NodeId node);
  void complete(NodeId node);
  void serve_load(NodeId node);
  void serve_sync(NodeId node);
  void run_task(NodeId node, std::uint64_t task, bool is_job);
  void wake_client(std::size_t client);
  void wake_operator();
  void answered(const Answered& answered);
  void tick_timed_requests();
  [[nodiscard]] Duration disk_time(NodeId node);
  void pass(Duration time);
  void advance_to(Instant time);
  bool next_event(Instant end);
  bool check();
  void fail(RunVerdict verdict, std::string text);
  // Returns a line for each node, for the text of a failure.
  [[nodiscard]] std::string describe_nodes() const;

  void inject_random_fault();
  // --- what faults do (apply_fault.cpp)
  // As apply(), for a phase: faults() leaves the fault out, since the phase would repeat it.
  void inflict(const Fault& fault);
  void carry_out(const Fault& fault);
  void ask_to_lead(NodeId node, Duration timeout);
  void start_node(NodeId node);
  void stop_node(const Fault& fault, Prng& random);
  void pause(NodeId node, Duration duration);
  void end_pause(NodeId node);
  void sync_others(NodeId node);
  void fail_reads(NodeId node, Duration duration);
  void fill_disk(NodeId node, std::uint64_t bytes_left, Duration duration);
  void make_room(NodeId node);
  void install(NodeId node, Version program, Prng* chaos = nullptr);
  // Returns whether it has sent the write.
  void write_large(NodeId node);
  void heal();
  void heal_node(NodeId node);
  void move_message(const Fault& fault);
  [[nodiscard]] Instant end_of(Duration duration) const;

  // --- the end of a run (simulation_end.cpp)
  void run_own_phases();
  void run_new_clusters();
  void end_random_faults();
  Duration wait_for(const std::string& when, Duration limit,
                    const std::function<bool(std::string*)>& goal);
  void upgrade_left_behind();
  // Makes all nodes voters again.
  void restore_voters();
  [[nodiscard]] Duration recovery_limit(std::uint64_t missing_blocks) const;
  // await_steady_leader() and await_rest() stop the clients.
  paxos::Ballot await_steady_leader();
  void await_rest();

  Plan plan_;
  Watcher watcher_;
  bool texts_;
  Prng timing_;  // of the event loops: lags, and what comes in one turn
  Prng disks_;
  Prng jobs_;  // of the upkeep
  Network network_;
  Clients clients_;
  Operator operator_;
  EventQueue events_;
  std::uint64_t events_done_ = 0;
  std::map<NodeId, Host> hosts_;
  std::map<NodeId, Height> confirmed_;  // of its history, by the newest heartbeat of each node
  Instant restores_from_ = Instant::never();  // when restore_voters() may begin
  // A node that lost its disk gets no vote while its earlier messages still arrive.
  Instant old_incarnation_heard_at_;
  bool calm_ = false;             // no faults any more, and a fast network
  bool clients_stopped_ = false;  // they do not even open or close sessions
  bool clients_held_ = false;     // the same, for a while
  bool duplicated_ = false;       // the network duplicated a message
  std::uint64_t large_writes_ = 0;
  std::vector<TimedFault> done_;
  bool beyond_limits_ = false;
  RequestKey lead_request_;
  std::optional<Error> lead_reply_;
  std::set<kv::CommandKind> mirror_commands_;
  std::uint64_t restored_messages_ = 0;
  RunResult result_;
  std::function<void()> poll_;
  std::function<bool(const Answered&)> on_answer_;    // returns whether it has taken the answer
  std::function<void(const InFlight&)> on_transmit_;  // sees each message that will arrive
  std::unique_ptr<World> world_;
  std::optional<Probes> probes_;  // set as soon as the world is
  std::unique_ptr<RandomFaults> faults_;
  std::unique_ptr<TimedRequests> timed_;
  std::unique_ptr<Programs> programs_;  // The destructor uses the world and the events.
  Instant began_;
};

}  // namespace paxledger::sim
