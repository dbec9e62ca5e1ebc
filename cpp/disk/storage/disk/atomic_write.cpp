#include "disk/storage/disk/atomic_write.hpp"

#include "base/try.hpp"

namespace paxledger::storage {
namespace {

enum class AfterError : bool { keep_temporary, remove_temporary };

Result<void> write_through(Disk& disk, const std::string& temporary, const std::string& path,
                           const FillFile& fill, AfterError after_error) {
  ASSIGN_OR_RETURN(is_left_over, disk.exists(temporary));
  if (is_left_over) RETURN_IF_ERROR(disk.remove(temporary));
  ASSIGN_OR_RETURN(file, disk.open(temporary, Disk::Access::create));
  const auto fill_and_rename = [&]() -> Result<void> {
    RETURN_IF_ERROR(fill(*file));
    RETURN_IF_ERROR(file->sync());
    return disk.rename(temporary, path);
  };
  if (const auto renamed = fill_and_rename(); !renamed) {
    if (after_error == AfterError::remove_temporary) (void)disk.remove(temporary);
    return renamed.error();
  }
  return disk.sync_directory(parent_of(path));
}

}  // namespace

Result<void> write_atomically(Disk& disk, const std::string& temporary, const std::string& path,
                              const FillFile& fill) {
  return write_through(disk, temporary, path, fill, AfterError::remove_temporary);
}

Result<void> write_atomically(Disk& disk, const std::string& path, std::string_view bytes) {
  const auto fill = [bytes](File& file) { return file.write_at(0, bytes); };
  return write_through(disk, path + ".new", path, fill, AfterError::keep_temporary);
}

}  // namespace paxledger::storage
