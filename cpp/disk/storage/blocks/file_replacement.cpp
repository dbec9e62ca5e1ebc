#include "disk/storage/blocks/file_replacement.hpp"

#include "base/try.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/disk/large_files.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {

std::string replacement_path(const std::string& directory) {
  return directory + "/replacement.new";
}

Result<void> write_block_file(Disk& disk, const std::string& path, ClusterId cluster,
                              const BlockRun& run) {
  constexpr std::size_t kWriteBytes = std::size_t{256} << 10;
  ASSIGN_OR_RETURN(first, ledger::decode_block(run.blocks.front()));
  return write_atomically(disk, path + ".new", path, [&](File& file) -> Result<void> {
    std::string bytes = encode_block_file_header({cluster, run.first, first.header.previous});
    std::uint64_t offset = 0;
    for (std::size_t i = 0; i < run.blocks.size(); ++i) {
      append_frame(bytes, run.first.plus(i), run.blocks[i].view());
      if (bytes.size() < kWriteBytes && i + 1 < run.blocks.size()) continue;
      RETURN_IF_ERROR(write_steadily(file, offset, bytes));
      offset += bytes.size();
      bytes.clear();
    }
    return {};
  });
}

Result<void> replace_block_file(Disk& disk, const std::string& temporary,
                                const std::string& directory, Height first,
                                const std::string& old_files) {
  const std::string name = block_file_name(first);
  const std::string path = directory + "/" + name;
  ASSIGN_OR_RETURN(has_old_file, disk.exists(path));
  if (!has_old_file) {
    RETURN_IF_ERROR(disk.rename(temporary, path));
    return disk.sync_directory(directory);
  }

  const std::string ready = directory + "/" + height_name(first, kRepairedSuffix);
  RETURN_IF_ERROR(disk.make_directories(old_files));
  RETURN_IF_ERROR(disk.rename(temporary, ready));
  RETURN_IF_ERROR(disk.sync_directory(directory));
  if (auto moved = quarantine_durably(disk, directory, name, old_files); !moved) {
    if (moved.error().code == ErrorCode::disk_full) RETURN_IF_ERROR(disk.remove(ready));
    return moved;
  }
  const auto renamed = disk.rename(ready, path);
  if (!renamed) return Error{ErrorCode::io, renamed.error().message};
  return disk.sync_directory(directory);
}

}  // namespace paxledger::storage
