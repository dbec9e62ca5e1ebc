// The space that a node or a mirror leaves free on a disk, for the other programs of the machine.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace paxledger::config {

struct DiskReserve {
  std::optional<std::uint64_t> bytes;  // 0: the disk may fill up

  // The default is a fifth of the disk, and at most 4 GiB. An etcd beside a mirror can need that
  // much: twice its default quota, while it defragments.
  [[nodiscard]] std::uint64_t on_disk_of(std::uint64_t capacity_bytes) const {
    return bytes.value_or(std::min(capacity_bytes / 5, std::uint64_t{4} << 30));
  }
};

}  // namespace paxledger::config
