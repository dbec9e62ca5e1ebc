// Where messages are in the ledger. Start here to understand this folder.
//
// The bytes of a message stay in the block that published it. The state only has a *run list* for
// each topic (run_list.hpp), which says which numbers the topic keeps, and where they are. So a
// backlog takes disk space and hardly any memory, and no node may prune a block that a run names.
//
//   runs := { gap:var size:var height:diff command:var index:var bytes:var time_ms:diff }*
//
// `gap` is the first number minus the last one of the run before. `size` is twice the count, plus 1
// for a large message. A `diff` is the difference from the run before, as a zigzag var.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"

namespace paxledger::kv {

// The message numbers from `first` to `last`, both included.
struct NumberRange {
  Revision first;
  Revision last;

  [[nodiscard]] bool empty() const { return first > last; }
  [[nodiscard]] std::uint64_t size() const {
    return empty() ? 0 : last.value() - first.value() + 1;
  }
  [[nodiscard]] bool contains(Revision number) const { return number >= first && number <= last; }
  [[nodiscard]] NumberRange intersection(NumberRange other) const {
    return {std::max(first, other.first), std::min(last, other.last)};
  }
  bool operator==(const NumberRange&) const = default;
};

// No revision is higher, and the number after it still fits.
inline constexpr Revision kNumberMax{(std::uint64_t{1} << 63) - 1};
inline constexpr NumberRange kAllNumbers{Revision(1), kNumberMax};

// Precondition: the number is above 0.
[[nodiscard]] constexpr Revision number_before(Revision number) {
  return Revision(number.value() - 1);
}

// The place of a message in the ledger.
struct Location {
  Height height;
  std::uint32_t command = 0;  // the position in the block, from 0
  std::uint32_t index = 0;    // the position among all messages of the command, from 0

  bool operator==(const Location&) const = default;
};

// Messages of one topic that have consecutive numbers, and follow each other in one command.
struct Run {
  Revision first;
  std::uint32_t count = 0;
  Location at;                // of the first message
  std::uint64_t bytes = 0;    // as the command stores them; for a slice, its share of the whole
  std::uint64_t time_ms = 0;  // the Unix time of the publish; information for people only
  bool is_large = false;      // One message, whose value is a Manifest (topics/large_messages.hpp).

  [[nodiscard]] Revision last() const { return first.plus(count - 1); }
  [[nodiscard]] NumberRange numbers() const { return {first, last()}; }
  // Returns the part within the range. Its count is 0 if there is none.
  [[nodiscard]] Run slice(NumberRange range) const;
  bool operator==(const Run&) const = default;
};

// Precondition: the numbers rise.
void append_runs(std::string& out, std::span<const Run> runs);
// Stops where the bytes are malformed.
[[nodiscard]] std::vector<Run> decode_runs(std::string_view bytes);

}  // namespace paxledger::kv
