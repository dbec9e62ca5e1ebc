// The results that one session keeps, so that a repeated command is not applied again.
#pragma once

#include <cstddef>
#include <optional>

#include "base/byte_reader.hpp"
#include "base/ids.hpp"
#include "base/invariant.hpp"
#include "base/sorted_map.hpp"
#include "base/state_hasher.hpp"
#include "core/kv/commands/command.hpp"

namespace paxledger::kv {

// Invariant: a result is kept only for acknowledged() < sequence <= acknowledged() +
// kSessionWindow.
class SessionResults {
 public:
  [[nodiscard]] Sequence acknowledged() const { return acknowledged_; }
  [[nodiscard]] std::size_t count() const { return kept_.size(); }

  // Deletes the results up to `sequence`. A late copy of an older acknowledgement changes nothing.
  void acknowledge(Sequence sequence) {
    if (sequence <= acknowledged_) return;
    acknowledged_ = sequence;
    kept_.erase_through(sequence);
  }

  [[nodiscard]] bool fits(Sequence sequence) const {
    return sequence > acknowledged_ && sequence.value() - acknowledged_.value() <= kSessionWindow;
  }

  struct Kept {
    ErrorCode code = ErrorCode::ok;
    bool has_value = false;  // in KeptValues, unless it was displaced there
    Revision revision;
  };
  // Null if there is none.
  [[nodiscard]] const Kept* find(Sequence sequence) const { return kept_.find(sequence); }

  // Precondition: fits(sequence), and it has no result yet.
  void keep(Sequence sequence, const CommandResult& result) {
    invariant(fits(sequence), "a result is kept within the session's window");
    const bool is_new =
        kept_.insert(sequence, {result.code, !result.value.empty(), result.revision});
    invariant(is_new, "one result per sequence");
  }

  // results := acknowledged:u64 { sequence:u64 code:u8 revision:u64 }*
  // 128 is added to the code of a result with a value.
  void append_to(std::string& out) const {
    append_le(out, acknowledged_.value());
    kept_.for_each([&out](Sequence sequence, const Kept& result) {
      append_le(out, sequence.value());
      out += static_cast<char>(static_cast<unsigned>(result.code) + (result.has_value ? 128 : 0));
      append_le(out, result.revision.value());
    });
  }
  static SessionResults read(ByteReader& in) {
    SessionResults results;
    results.acknowledged_ = in.id<Sequence>();
    while (!in.empty()) {
      const auto sequence = in.id<Sequence>();
      const auto code = in.number<std::uint8_t>();
      results.kept_.insert(sequence,
                           {static_cast<ErrorCode>(code % 128), code >= 128, in.id<Revision>()});
    }
    return results;
  }

 private:
  Sequence acknowledged_;
  SortedMap<Sequence, Kept> kept_;
};

}  // namespace paxledger::kv
