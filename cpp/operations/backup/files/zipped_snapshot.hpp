// Unpacks a zip archive whose only file is a snapshot of etcd, as k3s and RKE2 write them with
// --etcd-snapshot-compress.
#pragma once

#include <string_view>

#include "base/os/input_file.hpp"
#include "etcd/store/bolt_reader.hpp"

namespace paxledger::backup {

[[nodiscard]] inline bool is_zip(std::string_view start) {
  return start.starts_with("PK\x03\x04");
}

// The result reads a file without a name in os::temporary_folder(). Precondition: the archive has
// a size(), and is not read() afterwards. Errors: unverified (it is damaged, or has something
// else); io; disk_full, unless that folder has twice the room that the snapshot needs.
[[nodiscard]] Result<etcd::BoltReader::File> unzip_snapshot(const os::InputFile& archive);

}  // namespace paxledger::backup
