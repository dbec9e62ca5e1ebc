#include "disk/storage/sightings_file.hpp"

#include <algorithm>
#include <string>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::storage {
namespace {

constexpr std::uint8_t kSightingsFormat = 1;
constexpr std::size_t kPeerBytes = 24;
constexpr std::uint64_t kSightingsBytesMax = 8192;

}  // namespace

std::map<NodeId, paxos::PeerLogPosition> read_sightings(Disk& disk, const DirectoryPaths& paths) {
  const auto bytes = read_file(disk, paths.sightings(), kSightingsBytesMax);
  if (!bytes) return {};
  ByteReader in(*bytes);
  const auto format = in.number<std::uint8_t>();
  const std::size_t count = in.number<std::uint8_t>();
  std::map<NodeId, paxos::PeerLogPosition> positions;
  for (std::size_t i = 0; i < count; ++i) {
    const auto node = in.id<NodeId>();
    positions[node] = {in.id<Incarnation>(), in.id<Epoch>(), in.number<std::uint64_t>()};
  }
  const std::string_view covered = std::string_view(*bytes).substr(0, 2 + count * kPeerBytes);
  const bool is_intact = in.number<std::uint32_t>() == crc32c(covered) && !in.failed();
  if (!is_intact || format != kSightingsFormat) return {};
  return positions;
}

Result<void> write_sightings(Disk& disk, const DirectoryPaths& paths,
                             const std::map<NodeId, paxos::PeerLogPosition>& positions) {
  const auto count = static_cast<std::uint8_t>(std::min<std::size_t>(positions.size(), UINT8_MAX));
  std::string bytes;
  append_le(bytes, kSightingsFormat);
  append_le(bytes, count);
  auto each = positions.begin();
  for (std::size_t i = 0; i < count; ++i, ++each) {
    append_le(bytes, each->first.value());
    append_le(bytes, each->second.incarnation.value());
    append_le(bytes, each->second.epoch.value());
    append_le(bytes, each->second.log_position);
  }
  append_le(bytes, crc32c(bytes));
  ASSIGN_OR_RETURN(there, disk.exists(paths.sightings()));
  ASSIGN_OR_RETURN(
      file, disk.open(paths.sightings(), there ? Disk::Access::write : Disk::Access::create));
  return file->write_at(0, bytes);
}

}  // namespace paxledger::storage
