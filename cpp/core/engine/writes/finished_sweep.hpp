// Finds the finished messages of all topics, so that the leader can drop them
// (core/kv/topics/finished.hpp).
//
// There may be 10,000 topics, or one with a million dead letters between its finished messages. So
// the sweep works in small slices, and goes through the topics in a circle. A *round* visits each
// topic once. A publish that lacks room is refused only after a round that began after its arrival,
// and until then it waits.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

class FinishedSweep {
 public:
  // Says whether publishes wait. If so, a round begins for the requests with ids below `next_id`,
  // unless one is under way for earlier ones.
  void set_awaited(bool is_awaited, std::uint64_t next_id);
  [[nodiscard]] Instant next_slice_at() const;
  // Works through one slice, and returns its kv::DropFinished commands.
  [[nodiscard]] std::vector<SharedBytes> advance(const kv::StateMachine& store, Instant now);
  // Call it once those commands are applied. Returns whether the publishes that wait may now fit,
  // or be refused.
  [[nodiscard]] bool conclude_slice();

  // No message that was finished when a request with a lower id arrived is still kept.
  [[nodiscard]] std::uint64_t swept_below() const { return swept_below_; }

 private:
  // Moves to the list that is next. Returns null at the end of the round.
  [[nodiscard]] const kv::RunIndex::List* find_list(const kv::RunIndex::Lists& lists);
  void begin_round();

  // The place of the sweep: a key of RunIndex::Lists, and the first number that is left there.
  std::string list_;
  Revision first_{1};
  std::string round_began_at_;
  bool has_wrapped_ = false;
  std::optional<std::uint64_t> awaited_below_;  // the ids of the requests that await this round

  std::optional<Instant> sliced_at_;
  bool has_dropped_ = false;  // in the last slice
  bool has_ended_round_ = false;
  std::uint64_t swept_below_ = 0;
};

}  // namespace paxledger::engine
