// The results that one session keeps, so that a repeated command is not applied again.
#pragma once

#include <cstddef>
#include <map>
#include <optional>

#include "base/byte_reader.hpp"
#include "base/ids.hpp"
#include "base/invariant.hpp"
#include "base/state_hasher.hpp"
#include "kv/command.hpp"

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
    kept_.erase(kept_.begin(), kept_.upper_bound(sequence));
  }

  [[nodiscard]] bool fits(Sequence sequence) const {
    return sequence > acknowledged_ && sequence.value() - acknowledged_.value() <= kSessionWindow;
  }

  // Only the code and revision of a result are kept, so the returned one has no value.
  [[nodiscard]] std::optional<CommandResult> find(Sequence sequence) const {
    const auto found = kept_.find(sequence);
    if (found == kept_.end()) return std::nullopt;
    return CommandResult{found->second.code, found->second.revision, {}};
  }

  // Precondition: fits(sequence), it has no result yet, and the new one has no value.
  void keep(Sequence sequence, const CommandResult& result) {
    invariant(fits(sequence), "a result is kept within the session's window");
    invariant(result.value.empty(), "no value is kept for a session");
    const bool is_new = kept_.try_emplace(sequence, Kept{result.code, result.revision}).second;
    invariant(is_new, "one result per sequence");
  }

  // results := acknowledged:u64 { sequence:u64 code:u8 revision:u64 }*
  void append_to(std::string& out) const {
    append_le(out, acknowledged_.value());
    for (const auto& [sequence, result] : kept_) {
      append_le(out, sequence.value());
      append_le(out, static_cast<std::uint8_t>(result.code));
      append_le(out, result.revision.value());
    }
  }
  static SessionResults read(ByteReader& in) {
    SessionResults results;
    results.acknowledged_ = in.id<Sequence>();
    while (!in.empty()) {
      const auto sequence = in.id<Sequence>();
      results.kept_[sequence] = {static_cast<ErrorCode>(in.number<std::uint8_t>()),
                                 in.id<Revision>()};
    }
    return results;
  }

 private:
  struct Kept {
    ErrorCode code = ErrorCode::ok;
    Revision revision;
  };

  Sequence acknowledged_;
  std::map<Sequence, Kept> kept_;
};

}  // namespace paxledger::kv
