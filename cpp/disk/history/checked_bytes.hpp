// The parts of the files of the history: bytes, followed by their CRC32C.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/disk/salvaged_file.hpp"

namespace paxledger::history {

inline constexpr std::size_t kCrcBytes = 4;

inline void append_checked(std::string& file, std::string_view bytes) {
  file += bytes;
  append_le(file, storage::crc32c(bytes));
}

[[nodiscard]] inline Error damage_in(const std::string& path, std::uint64_t at) {
  return {ErrorCode::damaged,
          path + " at offset " + std::to_string(at) + " is not what was written"};
}

// Turns the error of a bad sector into `damaged`.
[[nodiscard]] inline Error as_damage(Error error) {
  if (storage::is_damage(error)) error.code = ErrorCode::damaged;
  return error;
}

// Reads `size` bytes, and tests the checksum that follows them. Errors: io, damaged.
[[nodiscard]] inline Result<std::string> read_checked(storage::File& file, const std::string& path,
                                                      std::uint64_t at, std::uint64_t size) {
  std::string bytes(size + kCrcBytes, '\0');
  const auto count = file.read_at(at, bytes);
  if (!count) return as_damage(count.error());
  const auto crc = read_le<std::uint32_t>(bytes, size);
  bytes.resize(size);
  if (*count != size + kCrcBytes || crc != storage::crc32c(bytes)) return damage_in(path, at);
  return bytes;
}

}  // namespace paxledger::history
