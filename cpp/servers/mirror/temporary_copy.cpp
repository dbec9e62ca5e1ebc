#include "servers/mirror/temporary_copy.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "client/transport/files.hpp"

namespace paxledger::mirror {

Result<void> TemporaryCopy::check_room(std::uint64_t bytes) {
  constexpr std::uint64_t kCheckedAheadBytes = 1 << 20;
  if (size() + bytes <= checked_size_ || !file_.open()) return {};
  const std::optional<os::DiskSpace> disk = file_.disk_space();
  if (!disk) return {};
  const std::uint64_t reserve_bytes = reserve_.on_disk_of(disk->capacity_bytes);
  const std::uint64_t wanted_bytes = bytes + kCheckedAheadBytes;
  // A file system without a size, such as ramfs, has no reserve.
  if (disk->capacity_bytes > 0 && disk->available_bytes < reserve_bytes + wanted_bytes) {
    return Error{
        ErrorCode::io,
        fmt::format("{} has no room for a temporary copy of etcd's data beside the reserve "
                    "of {} MiB that the mirror leaves to etcd. Free some space, name "
                    "another folder in TMPDIR, or lower mirror.reserve in cluster.yaml",
                    os::temporary_folder(), reserve_bytes >> 20)};
  }
  checked_size_ = size() + wanted_bytes;
  return {};
}

Result<void> TemporaryCopy::append(std::string_view bytes) {
  RETURN_IF_ERROR(check_room(bytes.size()));
  if (!file_.append(bytes)) {
    return client::io_error("write a temporary copy of etcd's data in " + os::temporary_folder() +
                            " (TMPDIR names another folder)");
  }
  return {};
}

Result<std::string> TemporaryCopy::read(std::uint64_t offset, std::size_t size) const {
  std::string bytes(size, '\0');
  if (file_.read_at(offset, bytes)) return bytes;
  return client::io_error("read a temporary file in " + os::temporary_folder());
}

}  // namespace paxledger::mirror
