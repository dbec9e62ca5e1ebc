// Estimates the memory that all topics hold, and may still need (docs/decisions/0081).
//
// A job that fails leaves keys behind, and its report is never refused. So the leader must know
// what the jobs of all topics can cost. Counting them for each command would be slow. Instead, each
// node counts one page of topics per heartbeat, and starts again after the last page. The leader
// adds what it has admitted since the last complete count began. So the estimate errs upwards,
// except for the last commands of an earlier leader, and until the first count is complete.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/state_hasher.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// Each member is in bytes.
struct QueueLoad {
  std::uint64_t reserve = 0;  // The data grows by this if every unfinished message fails.
  std::uint64_t held = 0;     // The keys of held messages take about this much.
  std::uint64_t failed = 0;   // Dead letters and retries take at most this much.

  QueueLoad& operator+=(const QueueLoad& other) {
    return *this = {reserve + other.reserve, held + other.held, failed + other.failed};
  }
};

// Returns the most that one message of a group adds by becoming a retry or a dead letter.
[[nodiscard]] std::uint64_t bytes_of_failure(std::string_view topic, std::string_view group);

class QueueCensus {
 public:
  [[nodiscard]] const QueueLoad& load() const { return load_; }

  // Counts the next page, unless the last count is still exact. `store` has applied this slot.
  void advance(const kv::StateMachine& store, Slot applied);
  // Call it for a command that goes into this slot.
  void admit(Slot slot, const QueueLoad& added);
  // Forgets what was admitted for this slot and later ones, which another leadership will fill.
  void forget_from(Slot slot);

  // Returns the reserve for one new message. A topic without a group counts as having one.
  [[nodiscard]] std::uint64_t reserve_per_message(const kv::Tree& tree, std::string_view topic);
  // Call it when groups may change: reserve_per_message() caches its results until then.
  void forget_groups() { per_message_.clear(); }

  void hash_into(StateHasher& hasher) const;

 private:
  void add_up();

  QueueLoad counted_;  // by the last complete count
  std::map<Slot, QueueLoad> admitted_;
  QueueLoad load_;  // the sum of both

  // The count that is under way, or else the last one.
  Slot began_at_;
  std::string next_page_;  // empty between two counts
  QueueLoad counting_;

  std::map<std::string, std::uint64_t, std::less<>> per_message_;
};

}  // namespace paxledger::engine
