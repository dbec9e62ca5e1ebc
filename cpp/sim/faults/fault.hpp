// The faults of a simulated cluster. RandomFaults chooses them (random_faults.hpp) or a script
// names them, Simulation::apply() carries them out (apply_fault.cpp), and traces record them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "sim/disk/simulated_disk.hpp"

namespace paxledger::sim {

// One direction of a link.
struct Link {
  NodeId from;
  NodeId to;
  auto operator<=>(const Link&) const = default;
};

// An effect on the messages of one link, in addition to the normal network.
struct LinkEffect {
  std::uint32_t drop_permille = 0;
  std::uint32_t duplicate_permille = 0;
  std::uint32_t reorder_permille = 0;  // later messages overtake them
  Duration delay{0};
  Duration jitter{0};                  // random additional delay
  std::uint64_t bytes_per_second = 0;  // 0: no limit
  // Messages of more than `above_bytes` are lost with this probability.
  std::uint32_t drop_large_permille = 0;
  std::uint64_t above_bytes = 0;
  // Such a loss stalls the lane of the message, as TCP does after a wrong MTU: the message and all
  // later ones wait until the effect changes or the connection closes.
  bool stalls = false;
  bool operator==(const LinkEffect&) const = default;
};

enum class FaultKind : std::uint8_t {
  cut,          // `links` carry nothing
  mend,         // `links` work again; empty means all links
  disturb,      // `effect` applies to `links`
  reset,        // the senders of `links` see their connections closed, and connect again
  crash,        // power failure of `node`; `unsynced` and `draw` decide about unsynced data
  kill,         // the process of `node` ends; its disk keeps all writes
  start,        // `node` starts again, if it is down
  pause,        // `node` is paused for `duration`; zero: until it is resumed
  resume,       // `node` continues
  lose_disk,    // the disk of `node` is empty; the node goes down
  damage,       // blocks of `node` are damaged, as `draw` says; the node goes down
  flip_bit,     // a bit of a file of `node` flips, as `draw` says
  rot,          // a file of `node` is damaged, as `draw` says, if its peers have good copies
  fail_sync,    // the next sync of a file of `node` fails, which ends the node
  fail_write,   // the same for a write, half of which is done
  fail_reads,   // `node` cannot read its blocks for `duration`; zero: until it ends
  full_disk,    // the disk of `node` has `amount` bytes left for `duration`; zero: until healed
  slow_disk,    // no write of `node` completes for `duration`
  clock_jump,   // the wall clock of `node` jumps by `amount` microseconds
  clock_rate,   // the clocks of `node` run faster by `amount` ppm
  hand_over,    // `node` lets another one lead, as before it stops
  lead,         // an operator asks the leader to let `node` lead, and waits for `duration`
  set_voters,   // an operator asks `node` to change the voters: node N is one if bit N - 1 of
                // `amount` is set
  install,      // `node` restarts with a program that knows the versions up to `amount`
  write_large,  // a client asks `node` to write a value of more than 1 MiB
  deliver,      // message `amount` arrives at once
  delay,        // message `amount` arrives later by `duration`
  drop,         // message `amount` is lost
  heal,         // ends all faults and starts all nodes; the last kind
};

struct Fault {
  FaultKind kind = FaultKind::heal;
  NodeId node;
  std::vector<Link> links;
  LinkEffect effect;
  Duration duration{0};
  std::int64_t amount = 0;
  std::uint64_t draw = 0;                           // the seed of the random parts of the fault
  std::optional<SimulatedDisk::Unsynced> unsynced;  // nothing: as `draw` says
  std::string label;                                // for people, e.g. "partition 1 2 | 3"
};

struct TimedFault {
  Instant at;
  Fault fault;
};

// e.g. "slow_disk"; the name of a kind in traces and scripts.
[[nodiscard]] std::string_view to_string(FaultKind kind);
// e.g. "torn".
[[nodiscard]] std::string_view to_string(SimulatedDisk::Unsynced unsynced);
// For people, e.g. "partition 1 2 | 3" or "pause node 2 for 120ms".
[[nodiscard]] std::string describe(const Fault& fault);
// e.g. "drop 300‰ delay 200.0ms".
[[nodiscard]] std::string describe(const LinkEffect& effect);
// The nodes that `set_voters` names.
[[nodiscard]] std::vector<NodeId> voters_of(const Fault& fault);
// Whether it is about a node that is not one of 1 … `nodes`.
[[nodiscard]] bool names_above(const Fault& fault, std::uint32_t nodes);

}  // namespace paxledger::sim
