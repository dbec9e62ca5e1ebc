#include "disk/storage/log/log_format.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstdio>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

namespace {

constexpr std::string_view kSegmentSuffix = ".log";
constexpr std::size_t kSegmentNameDigits = 20;
constexpr std::size_t kHeaderCrcAt = 24;
constexpr std::size_t kTrimBytes = 24;

Error damaged_log(std::string message) {
  return {ErrorCode::damaged, std::move(message)};
}

// If GCC sees that a copy has at most one sector, it uses `rep movs`, which is slower than memcpy.
[[gnu::noinline]] void append_content(std::string& out, std::string_view content) {
  out += content;
}

}  // namespace

std::optional<char> Stamp::next_mark() const {
  for (unsigned next = static_cast<unsigned char>(mark) + 1U; next <= UINT8_MAX; ++next) {
    if (std::popcount(next) % 2 == 0) return static_cast<char>(next);
  }
  return std::nullopt;
}

std::string segment_name(std::uint64_t first_sequence) {
  const std::string digits = std::to_string(first_sequence);
  return std::string(kSegmentNameDigits - digits.size(), '0') + digits +
         std::string(kSegmentSuffix);
}

std::optional<std::uint64_t> parse_segment_name(std::string_view name) {
  if (name.size() != kSegmentNameDigits + kSegmentSuffix.size()) return std::nullopt;
  if (name.substr(kSegmentNameDigits) != kSegmentSuffix) return std::nullopt;
  std::uint64_t sequence = 0;
  const auto [end, error] =
      std::from_chars(name.data(), name.data() + kSegmentNameDigits, sequence);
  if (error != std::errc{} || end != name.data() + kSegmentNameDigits) return std::nullopt;
  return sequence;
}

std::string encode_log_frame(LogFrameKind kind, std::uint64_t sequence, std::string_view payload,
                             Stamp stamp) {
  return encode_log_frame(kind, sequence, std::array{SharedBytes(nullptr, payload)}, stamp);
}

std::size_t size_of_parts(std::span<const SharedBytes> payload) {
  std::size_t size = 0;
  for (const SharedBytes& part : payload) size += part.size();
  return size;
}

std::string encode_log_frame(LogFrameKind kind, std::uint64_t sequence,
                             std::span<const SharedBytes> payload, Stamp stamp) {
  const std::size_t size = size_of_parts(payload);
  invariant(size <= kLogFramePayloadMax, "a frame is within its limit");
  std::uint32_t payload_crc = 0;
  for (const SharedBytes& part : payload) payload_crc = crc32c(part.view(), payload_crc);
  std::string header;
  header.reserve(kLogFrameHeaderBytes);
  append_le(header, kLogFrameMagic);
  append_le(header, static_cast<std::uint8_t>(kind));
  header.append(3, '\0');
  append_le(header, static_cast<std::uint32_t>(size));
  append_le(header, sequence);
  append_le(header, payload_crc);
  append_le(header, crc32c(header) ^ (kind == LogFrameKind::segment_header ? 0 : stamp.salt));

  const std::size_t frame_bytes = sectors_for(size) * kSectorBytes;
  std::string out;
  out.reserve(frame_bytes);
  out += header;
  for (const SharedBytes& part : payload) {
    for (std::string_view rest = part.view(); !rest.empty();) {
      if (out.size() % kSectorBytes == kSectorContentBytes) out += stamp.mark;
      const auto fitting = rest.substr(0, kSectorContentBytes - out.size() % kSectorBytes);
      append_content(out, fitting);
      rest.remove_prefix(fitting.size());
    }
  }
  out.resize(frame_bytes);
  out.back() = stamp.mark;
  return out;
}

std::optional<LogFrameHeader> decode_log_frame_header(std::string_view content, Stamp stamp) {
  if (content.size() < kLogFrameHeaderBytes) return std::nullopt;
  if (read_le<std::uint32_t>(content, 0) != kLogFrameMagic) return std::nullopt;
  const std::uint32_t crc = crc32c(content.substr(0, kHeaderCrcAt)) ^ stamp.salt;
  if (read_le<std::uint32_t>(content, kHeaderCrcAt) != crc) return std::nullopt;
  const auto kind = read_le<std::uint8_t>(content, 4);
  if (kind < 1 || kind > 4) return std::nullopt;
  LogFrameHeader header;
  header.kind = static_cast<LogFrameKind>(kind);
  header.payload_length = read_le<std::uint32_t>(content, 8);
  header.sequence = read_le<std::uint64_t>(content, 12);
  header.payload_crc = read_le<std::uint32_t>(content, 20);
  return header;
}

std::string join_sectors(std::string_view sectors) {
  std::string content;
  content.reserve(sectors.size());
  while (sectors.size() >= kSectorBytes) {
    append_content(content, sectors.substr(0, kSectorContentBytes));
    sectors.remove_prefix(kSectorBytes);
  }
  return content;
}

std::vector<SharedBytes> encode_records(std::span<const paxos::DurableRecord> records) {
  std::vector<SharedBytes> parts;
  parts.reserve(2 * records.size());
  std::string head;
  for (paxos::DurableRecord record : records) {
    // The value is the end of a record, so all that is before it can be encoded without it.
    auto* const accept = std::get_if<paxos::AcceptRecord>(&record);
    SharedBytes value = accept != nullptr ? std::exchange(accept->value, {}) : SharedBytes();
    head.clear();
    wire::append_log_record(head, record);
    std::string length;
    append_le(length, static_cast<std::uint32_t>(head.size() + value.size()));
    parts.push_back(SharedBytes::copy_of(head.insert(0, length)));
    parts.push_back(std::move(value));
  }
  return parts;
}

Result<std::vector<paxos::DurableRecord>> decode_records(const SharedBytes& payload) {
  std::vector<paxos::DurableRecord> records;
  std::size_t offset = 0;
  while (offset < payload.size()) {
    if (payload.size() - offset < 4) return damaged_log("a record's length is cut short");
    const auto length = read_le<std::uint32_t>(payload.view(), offset);
    offset += 4;
    if (length > payload.size() - offset) return damaged_log("a record is longer than its frame");
    ASSIGN_OR_RETURN(record, wire::decode_log_record(payload.slice(offset, length)));
    records.push_back(std::move(record));
    offset += length;
  }
  return records;
}

std::string encode_segment_header(const SegmentHeader& header) {
  std::string payload;
  append_le(payload, header.format_version);
  append_le(payload, static_cast<std::uint8_t>(header.begins_log ? 1 : 0));
  payload += header.stamp.is_reused() ? header.stamp.mark : '\0';
  append_le(payload, header.node.value());
  append_le(payload, header.cluster.value());
  append_le(payload, header.segment_bytes);
  append_le(payload, header.begin);
  append_le(payload, header.complete_above.value());
  append_le(payload, header.blocks_through.value());
  append_le(payload, header.promised.epoch.value());
  append_le(payload, header.promised.round.value());
  append_le(payload, header.promised.node.value());
  if (header.stamp.is_reused()) append_le(payload, header.stamp.salt);
  return payload;
}

Result<SegmentHeader> decode_segment_header(const SharedBytes& payload) {
  const std::string_view view = payload.view();
  if (view.size() < 2) return damaged_log("the segment header is cut short");
  SegmentHeader header;
  header.format_version = read_le<std::uint16_t>(view, 0);
  if (header.format_version > kLogFormatVersion) {
    return Error{ErrorCode::configuration, "log format " + std::to_string(header.format_version) +
                                               " is newer than this program, which reads up to " +
                                               std::to_string(kLogFormatVersion)};
  }
  const bool is_reused = header.format_version == kLogFormatVersion;
  const std::size_t bytes = kSegmentHeaderBytes + (is_reused ? sizeof(Stamp::salt) : 0);
  if (view.size() != bytes) {
    return damaged_log("the segment header is not " + std::to_string(bytes) + " bytes long");
  }
  const auto begins_log = read_le<std::uint8_t>(view, 2);
  if (begins_log > 1 || (view[3] != '\0') != is_reused) {
    return damaged_log("the segment header is not one of format " +
                       std::to_string(header.format_version));
  }
  if (is_reused) header.stamp = {view[3], read_le<std::uint32_t>(view, kSegmentHeaderBytes)};
  header.begins_log = begins_log == 1;
  header.node = NodeId(read_le<std::uint32_t>(view, 4));
  header.cluster = ClusterId(read_le<std::uint64_t>(view, 8));
  header.segment_bytes = read_le<std::uint64_t>(view, 16);
  header.begin = read_le<std::uint64_t>(view, 24);
  header.complete_above = Slot(read_le<std::uint64_t>(view, 32));
  header.blocks_through = Height(read_le<std::uint64_t>(view, 40));
  header.promised = {Epoch(read_le<std::uint32_t>(view, 48)),
                     Round(read_le<std::uint64_t>(view, 52)),
                     NodeId(read_le<std::uint32_t>(view, 60))};
  return header;
}

std::string encode_trim(const TrimPayload& trim) {
  std::string payload;
  append_le(payload, trim.begin);
  append_le(payload, trim.complete_above.value());
  append_le(payload, trim.blocks_through.value());
  return payload;
}

Result<TrimPayload> decode_trim(std::string_view payload) {
  if (payload.size() != kTrimBytes) return damaged_log("a trim frame is not 24 bytes long");
  return TrimPayload{read_le<std::uint64_t>(payload, 0), Slot(read_le<std::uint64_t>(payload, 8)),
                     Height(read_le<std::uint64_t>(payload, 16))};
}

}  // namespace paxledger::storage
