// How topics share the disk and the memory (docs/decisions/0159).
//
// Kept messages have a *budget* on the disk, `limits.message_bytes`. The pages and keys of a topic
// take memory, and so count towards the data limit. The same two rules hold for both:
//
//  1. A topic may grow while it is smaller than what is left. So a runaway topic stops at half, and
//     there is always room for a smaller one. For memory, what is left includes the sixteenth by
//     which the data may exceed its limit, so keys alone stop no small topic.
//  2. A publish that also acknowledges a message is a step of a pipeline, and refusing it would
//  stop
//     the worker that drains a topic. It may take a topic to three quarters of the limit, and all
//     of them to five quarters.
//
// Neither rule counts the command itself, so each bound may be exceeded by one command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/engine/writes/lowest_limit.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// What a command adds to topics. It does not own its bytes.
struct Publishing {
  // Returns nothing unless the command adds messages to run lists at the version of `store`.
  [[nodiscard]] static std::optional<Publishing> of(const kv::Operation& operation,
                                                    const kv::StateMachine& store);

  std::vector<std::string_view> topics;  // the names of those that need room
  std::uint64_t disk_bytes = 0;
  std::uint64_t key_bytes = 0;  // the memory of delayed messages, ids, and the keys of new topics
  bool acknowledges = false;
  bool restores = false;  // A backup may have a topic of any size, so only the whole budget counts.
};

// Why a command does not fit.
struct Shortage {
  enum class Kind : std::uint8_t {
    data,  // the data limit, or the reserve of a disk
    topic_on_disk,
    topic_in_memory,
  };
  Kind kind = Kind::data;
  std::uint32_t topic = 0;  // an index into Publishing::topics

  [[nodiscard]] bool is_of_topic() const { return kind != Kind::data; }
};

// A view of the leader's state.
struct TopicRoom {
  const kv::StateMachine& store;
  NodeLimit budget;
  NodeLimit data_limit;

  // The most that the commands in flight add, to whichever topic.
  struct InFlight {
    std::uint64_t disk_bytes = 0;
    std::uint64_t memory_bytes = 0;
  };
  // Returns nothing if all its topics have room, even if all that is in flight goes to them.
  [[nodiscard]] std::optional<Shortage> shortage_of(const Publishing& publishing,
                                                    InFlight in_flight) const;
  // Tells whether dropping finished messages could end the shortage.
  [[nodiscard]] bool may_gain_from_drops(Shortage shortage) const;
  // Tells whether finished messages should go before a publish needs their room.
  [[nodiscard]] bool is_tight() const;
  // Returns why the command is refused, and what to do. Precondition: shortage.is_of_topic().
  [[nodiscard]] std::string explain(Shortage shortage, const kv::Operation& operation) const;
};

}  // namespace paxledger::engine
