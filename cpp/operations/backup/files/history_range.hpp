// A part of the history from before the first state of a backup.
//
// Blocks cannot be applied without the state before them, and a pruned cluster no longer has that
// state. So the backup stores what the nodes answer: each change, and the value that each changed
// key had at the beginning. The nodes sign both as answers (client/proofs/answer.hpp).
//
//   range := since:u64 until:u64 began:u64 changes_note:str differences_note:str rows:str
//              { height:u64 is_before_lost:u8 }*         one for each row
//              (core/kv/changes/diff.hpp)
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/changes/diff.hpp"

namespace paxledger::backup {

// Invariants:
//  1. It has all changes above `since` and up to `until`, the newest first, except of system keys.
//  2. Only the oldest change of each key says what was before it.
//  3. With a `differences_note`, no such value is lost.
struct HistoryRange {
  struct Change {
    kv::Difference row;
    bool is_before_lost = false;
  };

  Revision since;
  Revision until;
  Timestamp began;  // The revision was at least `since` at this time. It is 0 if that is unknown.
  std::vector<Change> changes;
  // The signed answers to the two questions. Each is empty if no node has signed.
  std::string changes_note;
  std::string differences_note;

  enum class Answer : std::uint8_t { changes, differences };
  [[nodiscard]] kv::DiffQuery question(Answer answer) const;
  // Returns the text that a node signs if it has the same answer.
  [[nodiscard]] std::string signed_text(ClusterId cluster, Answer answer) const;
  // Checks the texts of the notes, but not their signatures. Errors: unverified.
  [[nodiscard]] Result<void> check_notes(ClusterId cluster) const;

  // Gives the changes, the oldest first, each with the value before it.
  void visit(const std::function<void(const kv::Difference&, bool is_before_lost)>& visitor) const;
  // Marks all values at `since` as lost.
  void forget_earlier_values();

  [[nodiscard]] std::string encode() const;
  // Errors: unverified.
  [[nodiscard]] static Result<HistoryRange> decode(const SharedBytes& bytes);
};

// Returns what the key had after this change.
[[nodiscard]] std::optional<kv::Difference::Before> value_after(const kv::PastChange& change);

// Finds the revision of a time in rising ranges.
class KeptTime {
 public:
  void pass(const HistoryRange& range, Timestamp time);
  // `end` is the revision of the first state. Returns nothing if the time may be in a gap.
  [[nodiscard]] std::optional<Revision> revision(Revision end) const;

 private:
  std::optional<Revision> found_;
  bool is_followed_ = false;  // A younger change follows it without a gap.
  Revision reached_;
};

}  // namespace paxledger::backup
