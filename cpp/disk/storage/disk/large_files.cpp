#include "disk/storage/disk/large_files.hpp"

#include <utility>

#include "base/try.hpp"

namespace paxledger::storage {
namespace {

constexpr std::uint64_t kBytesPerSync = std::uint64_t{8} << 20;
constexpr std::uint64_t kFreedBytesPerStep = std::uint64_t{1} << 20;

// Wait for a slow disk now and then, whose queue would grow without limit otherwise.
bool is_sync_due(std::uint64_t old_size, std::uint64_t new_size) {
  return old_size / kBytesPerSync != new_size / kBytesPerSync;
}

}  // namespace

Result<void> write_steadily(File& file, std::uint64_t offset, std::string_view data) {
  RETURN_IF_ERROR(file.write_at(offset, data));
  file.start_writeback(offset, data.size());
  if (!is_sync_due(offset, offset + data.size())) return {};
  auto synced = file.sync();
  file.drop_cache();
  return synced;
}

Result<void> remove_steadily(Disk& disk, const std::string& path, const Pace& pace) {
  // Remove the name first, so that a crash never leaves a shortened file.
  auto file = disk.open(path, Disk::Access::write);
  RETURN_IF_ERROR(disk.remove(path));
  RETURN_IF_ERROR(disk.sync_directory(parent_of(path)));
  if (file) free_steadily(**file, pace);
  return {};
}

void free_steadily(File& file, const Pace& pace) {
  // A reader, such as an auditor or a backup tool, keeps all of it. Its close() frees the space.
  if (!file.is_abandoned()) return;
  const auto size = file.size();
  for (std::uint64_t left = size ? *size : 0; left > kFreedBytesPerStep;) {
    const std::uint64_t before = std::exchange(left, left - kFreedBytesPerStep);
    // After an error, closing the file frees the rest.
    if (!file.truncate(left) || (is_sync_due(before, left) && !file.sync())) break;
    if (pace && !pace()) break;
  }
}

}  // namespace paxledger::storage
