// What a file is, by its first bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/result.hpp"

namespace paxledger::backup {

enum class FileKind : std::uint8_t {
  backup,
  history_backup,
  etcd_snapshot,
  receipt,
  answer,
  history,
  keys,
  decompressed_backup,
  gzip,
  zip,
  empty,
  unknown,
};

inline constexpr std::size_t kFileStartBytes = 1024;

[[nodiscard]] FileKind kind_of_file(std::string_view start);

// A zip archive shows what it has only when it is unpacked.
[[nodiscard]] inline bool may_be_etcd_snapshot(FileKind kind) {
  return kind == FileKind::etcd_snapshot || kind == FileKind::zip;
}

// `magic` is "paxledger/KIND/VERSION" and LF. Errors: configuration, if the file is of that kind
// and has a higher version.
[[nodiscard]] Result<void> check_version(std::string_view start, std::string_view magic);

// Continues "FILE is".
[[nodiscard]] std::string_view describe(FileKind kind);

}  // namespace paxledger::backup
