#include "servers/zeromq/journal/format.hpp"

#include <algorithm>
#include <charconv>

#include "base/byte_reader.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::zeromq {
namespace {

constexpr std::string_view kJournalMagic = "PAXZJRNL";
constexpr std::string_view kSegmentSuffix = ".log";
constexpr std::size_t kSegmentDigits = 20;
// No journal gets this far, so sums of indices cannot overflow.
constexpr std::uint64_t kIndexMax = std::uint64_t{1} << 62;

std::string with_crc(std::string bytes) {
  append_le(bytes, storage::crc32c(bytes));
  return bytes;
}

bool ends_with_its_crc(std::string_view bytes) {
  if (bytes.size() < sizeof(std::uint32_t)) return false;
  const std::size_t size = bytes.size() - sizeof(std::uint32_t);
  return read_le<std::uint32_t>(bytes, size) == storage::crc32c(bytes.substr(0, size));
}

}  // namespace

std::string JournalEntry::encode() const {
  std::string bytes(kJournalMagic);
  append_le(bytes, kJournalFormat);
  append_le(bytes, id);
  append_sized(bytes, topic);
  append_sized(bytes, address);
  return with_crc(std::move(bytes));
}

Result<JournalEntry> JournalEntry::parse(std::string_view bytes) {
  const Error damaged{ErrorCode::io, "it is damaged"};
  ByteReader in(bytes);
  if (!ends_with_its_crc(bytes) || in.bytes(kJournalMagic.size()) != kJournalMagic) return damaged;
  if (const auto format = in.number<std::uint32_t>(); format != kJournalFormat) {
    return Error{ErrorCode::io, "it has the format " + std::to_string(format) +
                                    ", which needs a later release of Paxledger"};
  }
  JournalEntry entry;
  entry.id = in.number<std::uint64_t>();
  entry.topic = in.sized();
  entry.address = in.sized();
  if (in.failed()) return damaged;
  return entry;
}

std::string RecordHead::encode(std::uint64_t id) const {
  std::string bytes;
  bytes.reserve(kBytes);
  for (const std::uint64_t number : {id, first, confirmed, time.microseconds()})
    append_le(bytes, number);
  for (const std::uint32_t number : {count, size, values_crc}) append_le(bytes, number);
  return with_crc(std::move(bytes));
}

std::optional<RecordHead> RecordHead::parse(std::string_view bytes, std::uint64_t id) {
  if (bytes.size() < kBytes || !ends_with_its_crc(bytes.substr(0, kBytes))) return std::nullopt;
  ByteReader in(bytes);
  if (in.number<std::uint64_t>() != id) return std::nullopt;
  RecordHead head;
  head.first = in.number<std::uint64_t>();
  head.confirmed = in.number<std::uint64_t>();
  head.time = Timestamp(in.number<std::uint64_t>());
  head.count = in.number<std::uint32_t>();
  head.size = in.number<std::uint32_t>();
  head.values_crc = in.number<std::uint32_t>();
  if (head.first > kIndexMax || head.confirmed > head.first) return std::nullopt;
  return head;
}

bool RecordHead::describes(std::string_view values) const {
  return values.size() == size && count <= size && storage::crc32c(values) == values_crc;
}

std::size_t find_record_head(std::string_view bytes, std::uint64_t id) {
  std::string mark;
  append_le(mark, id);
  std::size_t at = bytes.find(mark);
  while (at != std::string_view::npos && !RecordHead::parse(bytes.substr(at), id))
    at = bytes.find(mark, at + 1);
  return std::min(at, bytes.size());
}

// A crash leaves the beginning of a record, and a power loss may leave zeros.
SegmentEnd find_segment_end(std::string_view bytes, std::uint64_t id) {
  SegmentEnd end;
  std::size_t torn_at = bytes.size();
  while (true) {
    const std::size_t at = end.size + find_record_head(bytes.substr(end.size), id);
    const std::optional<RecordHead> head = RecordHead::parse(bytes.substr(at), id);
    if (!head) break;
    if (head->size > bytes.size() - at - RecordHead::kBytes) {
      torn_at = at;
      break;
    }
    end.last = head;
    end.size = at + RecordHead::kBytes + head->size;
  }
  const std::string_view tail = bytes.substr(end.size, torn_at - end.size);
  end.has_damaged_tail =
      tail.size() >= RecordHead::kBytes && tail.find_first_not_of('\0') != std::string_view::npos;
  if (end.has_damaged_tail) end.size = torn_at;
  return end;
}

std::string segment_name(std::uint64_t first) {
  const std::string digits = std::to_string(first);
  return std::string(kSegmentDigits - digits.size(), '0').append(digits).append(kSegmentSuffix);
}

std::optional<std::uint64_t> parse_segment_name(std::string_view name) {
  std::uint64_t first = 0;
  std::from_chars(name.data(), name.data() + name.size(), first);
  return first <= kIndexMax && name == segment_name(first) ? std::optional(first) : std::nullopt;
}

}  // namespace paxledger::zeromq
