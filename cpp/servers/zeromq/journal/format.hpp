// The files of a journal, format 1. This file has no I/O.
//
// A journal is a folder with one file `entry`, and with segments. A segment is named FIRST.log,
// where FIRST is the index of its first message, in 20 decimal digits.
//
//   entry    := "PAXZJRNL" format:u32 id:u64 topic:sized address:sized crc:u32
//   segment  := record*
//   record   := head value*
//   head     := id:u64 first:u64 confirmed:u64 time:u64 count:u32 size:u32 values_crc:u32 crc:u32
//   value    := length:varint bytes
//   sized    := length:u32 bytes
//
// Numbers are little-endian, and `crc` is the CRC-32C of the bytes before it. The id is random, so
// a reader finds the next record after damage by it, and no message can imitate a record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::zeromq {

inline constexpr std::uint32_t kJournalFormat = 1;
inline constexpr const char* kJournalEntryFile = "entry";

// Whose messages a journal has.
struct JournalEntry {
  std::uint64_t id = 0;  // also that of its counter in the cluster
  std::string topic;
  std::string address;

  [[nodiscard]] std::string encode() const;
  // Errors: io; the message says whether the bytes are damaged, or of a later format.
  [[nodiscard]] static Result<JournalEntry> parse(std::string_view bytes);
};

struct RecordHead {
  static constexpr std::size_t kBytes = 48;

  std::uint64_t first = 0;      // the index of its first message in the journal
  std::uint64_t confirmed = 0;  // messages that the cluster had confirmed when it was written
  Timestamp time;               // when it was written; only for reports
  std::uint32_t count = 0;      // of its messages
  std::uint32_t size = 0;       // of its values
  std::uint32_t values_crc = 0;

  [[nodiscard]] std::string encode(std::uint64_t id) const;
  // Returns nothing unless the bytes begin with an intact head of this journal.
  [[nodiscard]] static std::optional<RecordHead> parse(std::string_view bytes, std::uint64_t id);
  // Returns whether these are its values, whole and intact.
  [[nodiscard]] bool describes(std::string_view values) const;

  [[nodiscard]] std::uint64_t end() const { return first + count; }
};

// Returns the offset of the first intact head, or the size of `bytes` if there is none.
[[nodiscard]] std::size_t find_record_head(std::string_view bytes, std::uint64_t id);

// What the last segment of a journal says about its end.
struct SegmentEnd {
  std::optional<RecordHead> last;  // of the last record that has its full size
  std::size_t size = 0;            // without a write that a crash has torn
  bool has_damaged_tail = false;   // Bytes follow that record which no torn write explains.
};
[[nodiscard]] SegmentEnd find_segment_end(std::string_view bytes, std::uint64_t id);

[[nodiscard]] std::string segment_name(std::uint64_t first);
[[nodiscard]] std::optional<std::uint64_t> parse_segment_name(std::string_view name);

}  // namespace paxledger::zeromq
