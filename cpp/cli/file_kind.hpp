// What a file is, by its first bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace paxledger::cli {

enum class FileKind : std::uint8_t {
  backup,
  receipt,
  history,
  keys,
  decompressed_backup,
  gzip,
  empty,
  unknown,
};

inline constexpr std::size_t kFileStartBytes = 1024;

[[nodiscard]] FileKind kind_of_file(std::string_view start);

// Continues "FILE is".
[[nodiscard]] std::string_view describe(FileKind kind);

}  // namespace paxledger::cli
