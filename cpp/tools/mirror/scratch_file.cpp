#include "tools/mirror/scratch_file.hpp"

#include <fmt/format.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/os/input_file.hpp"
#include "base/try.hpp"
#include "client/transport/files.hpp"

namespace paxledger::mirror {

ScratchFile::~ScratchFile() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

Result<void> ScratchFile::check_room(std::uint64_t bytes) {
  constexpr std::uint64_t kCheckedAheadBytes = 1 << 20;
  struct statvfs disk {};
  if (size_ + bytes <= checked_size_ || ::fstatvfs(descriptor_, &disk) != 0) return {};
  const std::uint64_t reserve_bytes = reserve_.on_disk_of(disk.f_blocks * disk.f_frsize);
  const std::uint64_t wanted_bytes = bytes + kCheckedAheadBytes;
  // A file system without a size, such as ramfs, has no reserve.
  if (disk.f_blocks > 0 && disk.f_bavail * disk.f_frsize < reserve_bytes + wanted_bytes) {
    return Error{
        ErrorCode::io,
        fmt::format("{} has no room for a temporary copy of etcd's data beside the reserve "
                    "of {} MiB that the mirror leaves to etcd. Free some space, name "
                    "another folder in TMPDIR, or lower mirror.reserve in cluster.yaml",
                    os::temporary_folder(), reserve_bytes >> 20)};
  }
  checked_size_ = size_ + wanted_bytes;
  return {};
}

Result<void> ScratchFile::append(std::string_view bytes) {
  if (descriptor_ < 0) descriptor_ = os::open_temporary_file();
  RETURN_IF_ERROR(check_room(bytes.size()));
  if (descriptor_ < 0 || !os::write_fully(descriptor_, bytes)) {
    return client::io_error("write a temporary copy of etcd's data in " + os::temporary_folder() +
                            " (TMPDIR names another folder)");
  }
  size_ += bytes.size();
  return {};
}

Result<std::string> ScratchFile::read(std::uint64_t offset, std::size_t size) const {
  std::string bytes(size, '\0');
  if (os::read_fully_at(descriptor_, offset, bytes)) return bytes;
  return client::io_error("read a temporary file in " + os::temporary_folder());
}

}  // namespace paxledger::mirror
