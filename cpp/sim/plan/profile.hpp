// The kind of run that a seed selects. Small limits, short timeouts and slow links are common,
// because they find more.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.hpp"
#include "base/time.hpp"
#include "sim/run/network.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

inline std::uint64_t microseconds_of(Duration duration) {
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(duration).count());
}

// The kinds of faults in random runs. Each is drawn by the seed or chosen by name.
struct FaultProfile {
  std::uint64_t every_ms = 100;  // the longest time between two faults
  bool crashes = false;
  bool kills = false;
  std::uint64_t interrupt_permille = 0;  // of background tasks that a crash may interrupt
  bool partitions = false;
  bool links = false;                  // single links lose, delay, duplicate and reorder messages
  bool large_messages = false;         // links lose large messages, or stall at the first one
  bool disks = false;                  // a minority of disks is lost or damaged
  std::uint64_t sequences_in_ten = 2;  // with `disks`: how many of ten faults are sequences
                                       // (random_fault_sequences.cpp)
  bool pauses = false;
  std::uint64_t pause_ms_max = 600;
  bool slow_disks = false;
  bool bit_flips = false;    // on a minority of disks
  bool disk_errors = false;  // failed syncs and writes end a node
  bool full_disks = false;   // for a while
  bool forgery = false;      // at the end the blocks of a node are rewritten
  bool clocks = false;       // wall clocks jump, and clocks run fast or slow
  bool members = false;      // voters are added and removed, and the lead is moved
  bool slow_links = false;   // links get a bandwidth, and at the end a large value crosses them
  bool versions = false;     // nodes restart with newer and older programs; at the end, the newest
  bool restores = false;  // at the end the disk of a node is put back; then the cluster is replaced
  bool rot = false;       // files of the history are damaged on all nodes
  bool replacements = false;  // all disks are replaced in turn

  [[nodiscard]] static FaultProfile none() { return {}; }
  [[nodiscard]] static FaultProfile all();
  // e.g. "crashes"; false if there is no such kind.
  bool set(std::string_view kind, bool on);
  // Precondition: there is such a kind.
  [[nodiscard]] bool has(std::string_view kind) const;
  [[nodiscard]] static const std::vector<std::string_view>& kinds();
  [[nodiscard]] bool any() const;
};

// What the clients do.
struct WorkProfile {
  std::uint64_t clients = 1;
  std::uint64_t pipeline = 1;         // commands of one client at once
  std::uint64_t operations = 0;       // of one client
  std::uint64_t think_us_max = 1000;  // between two turns of a client
  std::uint64_t keys = 1;
  std::uint64_t reads_percent = 40;
  std::uint64_t proofs_permille = 0;  // of operations with a receipt, and a proof beside them
  std::uint64_t tellers = 0;          // further clients, which run transactions (run/bank.hpp)
  std::uint64_t watchers = 0;         // the same with watches (run/watchers.hpp)
  std::uint64_t workers = 0;          // and with leases, a lock and a topic (run/workers.hpp)
  std::uint64_t members = 0;          // of a group that the nodes hand messages to (run/queue.hpp)
  std::uint64_t topic_commands = 0;   // that a user of topics sends (run/topic_user.hpp)
  std::uint64_t session_ms = 0;
  std::uint64_t close_permille = 0;  // a client with nothing to do closes its session
  std::uint64_t timeout_ms_max = 1000;
  // Clients wait this much longer for each answer. It follows from the sites, so no plan has it.
  Duration travel_time{0};
  // Shares of the operator's turns (run/operator.hpp). If both are 0, there is no operator.
  std::uint64_t prunes_permille = 0;
  std::uint64_t audits_permille = 0;
  bool full_queue = false;  // at the end (phases/full_queue.hpp)
  bool distance = false;    // at the end (phases/distance.hpp)
  bool timed = false;       // further requests are timed while faults last (run/timed_requests.hpp)
  bool lasting_faults = false;  // with `timed`, before the recovery (phases/lasting_faults.hpp)
  bool leader_trial = false;    // at the end (phases/leader_trial.hpp)
};

// The programs that use the real client (sim/programs/programs.hpp).
struct ProgramProfile {
  static constexpr std::uint64_t kCountMax = 16;

  std::uint64_t count = 0;
  std::uint64_t think_ms_max = 200;   // between two turns of an activity
  std::uint64_t faults_every_ms = 0;  // the longest time between two faults of programs; 0: none
  // The activities to run (sim/activities/activities.cpp).
  bool keys = true;
  bool watches = true;
  bool locks = true;
  bool jobs = true;
  bool undo = true;
  bool administration = true;
  bool bus = false;  // replay, a named subscriber, and requests
};

struct Profile {
  Options options;
  NetworkProfile network;
  std::uint64_t disk_us_max = 1000;
  std::uint64_t task_us_max = 1000;  // until a background task is done
  FaultProfile faults;
  WorkProfile work;
  ProgramProfile programs;
  Duration safety_phase{0};

  // As a seed draws it: hostile on purpose.
  [[nodiscard]] static Profile draw(Prng& prng);
  // As people would run it: the product's default timing, a local network, and no faults.
  [[nodiscard]] static Profile usual();
  // Changes the number of nodes, and forgets the preference for those that are gone.
  void set_nodes(std::uint32_t count);
  // Puts programs in the place of the further clients of `work`, in a cluster that suits them.
  void use_programs(std::uint64_t count);
  // Adds the activities of the bus, and two programs if it has none.
  void use_bus();
  [[nodiscard]] std::string describe() const;
};

}  // namespace paxledger::sim
