// The format of log segments (docs/spec/log-format.md).
//
//   segment file := log/<sequence of its first frame, 20 digits>.log
//   segment      := sector*                             as long as its header says
//   sector       := content:bytes[511] mark:u8         mark: that of the stamp, once written
//
//   A frame starts at a sector boundary and fills the contents of as many sectors as it needs; the
//   rest of its last sector is zero. The first frame of a segment is its header, the last sector is
//   reserved for the seal. Unused sectors are zero, or are left from an earlier segment.
//
//   frame        := magic:u32 kind:u8 reserved:bytes[3] payload_length:u32 sequence:u64
//                   payload_crc:u32 header_crc:u32 payload:bytes[payload_length]
//   magic        := "PXLB"
//   kind         := 1 segment header | 2 records | 3 trim | 4 seal
//   payload_crc  := CRC32C of the payload
//   header_crc   := CRC32C of the 24 bytes from magic to payload_crc; but for kind 1, XOR the salt
//
//   segment header payload := format_version:u16 begins_log:u8 mark:u8 node:u32 cluster:u64
//                             segment_bytes:u64 begin:u64 complete_above:u64 blocks_through:u64
//                             promised [ salt:u32 ]    format 2: mark = 0, and no salt
//   promised               := epoch:u32 round:u64 node:u32
//   records payload        := records
//   trim payload           := begin:u64 complete_above:u64 blocks_through:u64
//   seal payload           := first:u64                 sequence of this segment's header
//
//   records := { length:u32 record:bytes[length] }*    record: network/wire/log/log_record.hpp
//
// All integers are little-endian. Sequences number all frames of a log but seals, without a gap. A
// seal has the sequence of the next segment's header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

inline constexpr std::uint16_t kZeroedLogFormatVersion = 2;  // of a segment in a file of zeros
inline constexpr std::uint16_t kLogFormatVersion = 3;        // of one in a reused file
inline constexpr std::size_t kSectorContentBytes = kSectorBytes - 1;
inline constexpr char kSectorMark = '\xA5';
inline constexpr std::uint32_t kLogFrameMagic = 0x424C5850;  // "PXLB"
inline constexpr std::size_t kLogFrameHeaderBytes = 28;
inline constexpr std::size_t kSegmentHeaderBytes = 64;
inline constexpr std::uint64_t kLogFramePayloadMax = std::uint64_t{1} << 30;

enum class LogFrameKind : std::uint8_t { segment_header = 1, records = 2, trim = 3, seal = 4 };

// Tells the sectors of a segment from those that its file held before (docs/decisions/0065).
struct Stamp {
  char mark = kSectorMark;  // no earlier segment in this file had it
  std::uint32_t salt = 0;   // unknown to clients, so that no old value can pass for a frame

  [[nodiscard]] bool is_reused() const { return mark != kSectorMark; }
  // For the next segment in this file; nothing if all are used. Marks differ in at least two bits.
  [[nodiscard]] std::optional<char> next_mark() const;
};

struct LogFrameHeader {
  LogFrameKind kind = LogFrameKind::records;
  std::uint32_t payload_length = 0;
  std::uint64_t sequence = 0;
  std::uint32_t payload_crc = 0;
};

struct SegmentHeader {
  std::uint16_t format_version = kZeroedLogFormatVersion;
  bool begins_log = false;  // earlier segments are of a lost log, and belong into quarantine
  NodeId node;
  ClusterId cluster;
  std::uint64_t segment_bytes = 0;
  std::uint64_t begin = 0;  // sequence of the oldest segment that counts
  Slot complete_above;
  Height blocks_through;
  paxos::Ballot promised;
  Stamp stamp;
};

struct TrimPayload {
  std::uint64_t begin = 0;
  Slot complete_above;
  Height blocks_through;
};

[[nodiscard]] std::string segment_name(std::uint64_t first_sequence);
// Nothing if `name` is not the name of a segment.
[[nodiscard]] std::optional<std::uint64_t> parse_segment_name(std::string_view name);

// The number of sectors of a frame.
[[nodiscard]] constexpr std::uint64_t sectors_for(std::uint64_t payload_bytes) {
  return (kLogFrameHeaderBytes + payload_bytes + kSectorContentBytes - 1) / kSectorContentBytes;
}

// A frame as on disk: whole sectors with their marks.
[[nodiscard]] std::string encode_log_frame(LogFrameKind kind, std::uint64_t sequence,
                                           std::string_view payload, Stamp stamp = {});
// The same for a payload in several parts, which are copied only once.
[[nodiscard]] std::string encode_log_frame(LogFrameKind kind, std::uint64_t sequence,
                                           std::span<const SharedBytes> payload, Stamp stamp);
[[nodiscard]] std::size_t size_of_parts(std::span<const SharedBytes> payload);
// The header at the start of `content`, if its checksum is right.
[[nodiscard]] std::optional<LogFrameHeader> decode_log_frame_header(std::string_view content,
                                                                    Stamp stamp = {});
// The contents of whole sectors, without the marks.
[[nodiscard]] std::string join_sectors(std::string_view sectors);

// Returns the parts of a payload. They share the values of the records.
[[nodiscard]] std::vector<SharedBytes> encode_records(
    std::span<const paxos::DurableRecord> records);
[[nodiscard]] Result<std::vector<paxos::DurableRecord>> decode_records(const SharedBytes& payload);

[[nodiscard]] std::string encode_segment_header(const SegmentHeader& header);
// Errors: damaged; configuration for a newer format.
[[nodiscard]] Result<SegmentHeader> decode_segment_header(const SharedBytes& payload);
[[nodiscard]] std::string encode_trim(const TrimPayload& trim);
[[nodiscard]] Result<TrimPayload> decode_trim(std::string_view payload);

}  // namespace paxledger::storage
