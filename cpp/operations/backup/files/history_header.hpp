// The first bytes of a backup with history (history_backup.hpp).
//
//   header := "paxledger/history/" version:digit LF length:u64 crc:u32
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace paxledger::backup {

inline constexpr std::string_view kHistoryBackupMagic = "paxledger/history/3\n";  // the newest

struct HistoryHeader {
  static constexpr unsigned kVersionMax = 3;
  static constexpr std::size_t kBytes = kHistoryBackupMagic.size() + 12;

  unsigned version = 1;
  std::uint64_t length = 0;  // of the file, as far as it counts

  [[nodiscard]] std::string encode() const;

  // Returns the header that has the length and the checksum in `start`, whatever its first line
  // says. So damage in that line is not taken for another kind of file, or for a newer version.
  [[nodiscard]] static std::optional<HistoryHeader> by_checksum(std::string_view start);
};

}  // namespace paxledger::backup
