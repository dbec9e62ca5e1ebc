#include "storage/large_files.hpp"

namespace paxledger::storage {
namespace {

// Bytes between two syncs, and bytes that are freed at a time.
constexpr std::uint64_t kSteadyBytes = std::uint64_t{8} << 20;

}  // namespace

Result<void> write_steadily(File& file, std::uint64_t offset, std::string_view data) {
  if (auto written = file.write_at(offset, data); !written) return written;
  file.start_writeback(offset, data.size());
  // Wait for a slow disk, whose queue would grow without limit otherwise.
  const bool waits = offset / kSteadyBytes != (offset + data.size()) / kSteadyBytes;
  return waits ? file.sync() : Result<void>();
}

Result<void> write_atomically(Disk& disk, const std::string& temporary, const std::string& path,
                              const std::function<Result<void>(File&)>& fill) {
  const auto there = disk.exists(temporary);
  if (!there) return there.error();
  if (*there) {
    if (auto removed = disk.remove(temporary); !removed) return removed;
  }
  auto file = disk.open(temporary, Disk::Access::create);
  if (!file) return file.error();
  auto done = fill(**file);
  if (done) done = (*file)->sync();
  if (done) done = disk.rename(temporary, path);
  if (done) return disk.sync_directory(parent_of(path));
  (void)disk.remove(temporary);
  return done;
}

Result<void> remove_steadily(Disk& disk, const std::string& path, const Pace& pace) {
  // Remove the name first, so that a crash never leaves a shortened file.
  auto file = disk.open(path, Disk::Access::write);
  if (auto removed = disk.remove(path); !removed) return removed;
  if (auto settled = disk.sync_directory(parent_of(path)); !settled) return settled;
  if (!file || !(*file)->is_unlinked()) return {};
  const auto size = (*file)->size();
  for (std::uint64_t left = size ? *size : 0; left > kSteadyBytes; left -= kSteadyBytes) {
    // After an error, closing the file frees the rest.
    if (!(*file)->truncate(left - kSteadyBytes) || !(*file)->sync() || (pace && !pace())) break;
  }
  return {};
}

}  // namespace paxledger::storage
