// How long a leader lets the next batch wait for more commands.
#pragma once

#include <cstddef>
#include <optional>

#include "base/state_hasher.hpp"
#include "base/time.hpp"

namespace paxledger::engine {

// A batch costs the same messages, disk syncs and thread switches, whether it holds one command or
// two hundred (docs/decisions/0017). Most clients send their next command as soon as they get an
// answer. So the leader waits until nine tenths of the clients that it just answered have sent
// another command, and then an eighth of a round trip for the rest. The wait ends after three round
// trips or `longest`, whichever is shorter. Large batches do not wait, and neither does a single
// client.
//
// Example: a round trip takes 400 us, and the leader has just answered 20 clients. After 60 us, 18
// have sent another command. The batch leaves when the last two have, too, or after another
// 50 us. If only 10 clients send another command, it leaves after 1200 us.
//
// Two cases are different:
//  - While a slot is in flight, commands wait for its answers, with the same limit.
//  - If many commands are queued already when the clients get their answers, the batch leaves at
//    once. But there may be two groups of clients that take turns: one is answered while the
//    commands of the other are queued, and each fills half a batch. So some of these batches wait
//    for both groups, which merges them. If that does not help, it is tried less and
//    less often.
class BatchWait {
 public:
  // A batch is large from this number of commands, or of bytes.
  static constexpr std::size_t kLargeCommands = 256;
  static constexpr std::size_t kLargeBytes = std::size_t{128} << 10;
  // With fewer answers it does not look for two groups.
  static constexpr std::size_t kGroupMin = 8;
  // The most batches between two attempts to merge groups.
  static constexpr std::size_t kMergeEveryMax = 512;

  // `longest` zero: nothing waits.
  explicit BatchWait(Duration longest) : longest_(longest) {}

  // A batch left.
  void on_proposed(Instant now);
  // A slot with this number of commands was applied, and its clients were answered.
  void on_answered(std::size_t commands, Instant now);
  // Nothing is queued.
  void on_empty(bool in_flight);

  // When to propose the queue if nothing changes before; `now` or earlier: at once.
  // Precondition: the queue is not empty, and could be proposed.
  [[nodiscard]] Instant leaves_at(std::size_t commands, std::size_t bytes, bool in_flight,
                                  Instant now);

  void hash_into(StateHasher& hasher) const;

 private:
  // No slot is in flight any more: sets how many commands the next batch waits for.
  void choose_target(std::size_t queued);

  Duration longest_;
  Instant proposed_at_;  // the last batch
  Instant answered_at_;  // the last slot
  Duration round_trip_ = Duration::zero();
  std::size_t answered_ = 0;  // commands since proposed_at_

  // The next batch.
  std::optional<Instant> queued_since_;      // when it could first be proposed
  std::optional<std::size_t> target_;        // commands to wait for; 0: the batch does not wait
  std::optional<Instant> nearly_all_since_;  // all but a tenth of the answered clients are back

  // Merging two groups of clients.
  bool merging_ = false;         // the last batch with a target waited for both
  std::size_t merge_every_ = 1;  // mergeable batches per attempt to merge
  std::size_t merge_in_ = 1;     // such batches left
};

}  // namespace paxledger::engine
