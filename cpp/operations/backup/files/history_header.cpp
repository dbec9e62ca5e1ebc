#include "operations/backup/files/history_header.hpp"

#include "base/bytes.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "operations/backup/concat.hpp"

namespace paxledger::backup {

std::string HistoryHeader::encode() const {
  std::string header = concat("paxledger/history/", version, "\n");
  append_le(header, length);
  append_le(header, storage::crc32c(header));
  return header;
}

std::optional<HistoryHeader> HistoryHeader::by_checksum(std::string_view start) {
  if (start.size() < kBytes) return std::nullopt;
  const std::size_t line_bytes = kHistoryBackupMagic.size();
  const std::string_view numbers = start.substr(line_bytes, kBytes - line_bytes);
  HistoryHeader header{.length = read_le<std::uint64_t>(numbers, 0)};
  std::optional<HistoryHeader> found;
  for (; header.version <= kVersionMax; ++header.version) {
    const std::string encoded = header.encode();
    if (start.starts_with(encoded)) return header;
    if (encoded.ends_with(numbers)) found = header;
  }
  return found;
}

}  // namespace paxledger::backup
