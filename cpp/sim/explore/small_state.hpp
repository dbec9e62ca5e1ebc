// The states of a small world, and the actions between them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/state_hasher.hpp"

namespace paxledger::sim {

// How often each kind of action may happen.
struct SmallWorldBounds {
  std::uint32_t nodes = 3;
  std::uint32_t leaders = 2;      // nodes 1 … leaders may run for leader
  std::uint32_t candidacies = 1;  // total for all leaders
  std::uint32_t commands = 1;
  std::uint32_t strays = 0;   // commands to nodes that do not lead
  std::uint32_t retries = 0;  // repetitions of the newest command, to any node
  std::uint32_t changes = 0;  // of the voters; each leader wants others
  std::uint32_t losses = 0;
  std::uint32_t duplicates = 1;
  std::uint32_t crashes = 1;
  std::uint32_t timers = 0;  // ticks of any node
  bool slow_logs = false;    // writes of followers take time, too
  bool cold = false;         // no node leads at the start; else node 1 does
  // Without the reductions that leave out what cannot matter, to show that it does not:
  bool late_messages = false;  // keep obsolete messages in flight
  bool any_first = false;  // from a cold start any of the leaders may run first, not node 1 alone

  // What is out of range, or nothing.
  [[nodiscard]] std::string complaint() const;
};

// Something that can happen in a state of the world, in 32 bits.
class SmallAction {
 public:
  enum class Kind : std::uint8_t {
    deliver,
    duplicate,
    drop,
    write,
    sync,
    tick,
    run,
    propose,
    retry,
    change,
    crash
  };

  SmallAction() = default;
  SmallAction(Kind kind, std::uint32_t argument)
      : code_(static_cast<std::uint32_t>(kind) << kShift | argument) {}

  [[nodiscard]] Kind kind() const { return static_cast<Kind>(code_ >> kShift); }
  // The number of a message; of a crash node, survivors and whether blocks stay; else a node.
  [[nodiscard]] std::uint32_t argument() const { return code_ & ((1u << kShift) - 1); }

 private:
  static constexpr int kShift = 28;
  std::uint32_t code_ = 0;
};

// What a crash keeps, as the argument of an action: node, surviving writes, and whether blocks
// stay.
struct CrashArgument {
  std::uint32_t place;
  std::uint32_t survivors;
  bool keeps_blocks;

  explicit CrashArgument(std::uint32_t argument)
      : place(argument & 0xff),
        survivors(argument >> 8 & 0xff),
        keeps_blocks((argument >> 16 & 1) != 0) {}
  static std::uint32_t argument(std::size_t place, std::size_t survivors, bool keeps_blocks) {
    return static_cast<std::uint32_t>(place | survivors << 8 | (keeps_blocks ? 1u << 16 : 0));
  }
};

// A state of the world. Equal states are equal values.
struct SmallState {
  std::vector<std::uint32_t> nodes;     // numbers of nodes, by their place
  std::vector<std::uint32_t> messages;  // numbers of messages in flight, sorted, with repetition
  // What is left to happen.
  std::uint8_t commands = 0;  // handed in so far
  std::uint8_t strays = 0;
  std::uint8_t retries = 0;
  std::uint8_t changes = 0;
  std::uint8_t candidacies = 0;
  std::uint8_t losses = 0;
  std::uint8_t duplicates = 0;
  std::uint8_t crashes = 0;
  std::uint8_t timers = 0;

  [[nodiscard]] Fingerprint fingerprint() const;
  // As words, to be kept in a queue; unpack() returns where the next state begins.
  void pack(std::vector<std::uint32_t>& words) const;
  std::size_t unpack(const std::vector<std::uint32_t>& words, std::size_t at, std::size_t count);
};

}  // namespace paxledger::sim
