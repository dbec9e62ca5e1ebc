#include "disk/storage/recovery/quarantine.hpp"

#include <algorithm>
#include <charconv>
#include <system_error>

#include "base/try.hpp"

namespace paxledger::storage {

namespace {

constexpr std::size_t kNumberDigits = 6;
constexpr std::size_t kCopiedPieceBytes = std::size_t{4} << 20;

}  // namespace

Result<std::string> quarantine_path(Disk& disk, const std::string& name,
                                    const std::string& quarantine) {
  ASSIGN_OR_RETURN(names, disk.list(quarantine));
  std::uint64_t highest = 0;
  for (const std::string& there : names) {
    std::uint64_t number = 0;
    const auto parsed = std::from_chars(there.data(), there.data() + there.size(), number);
    if (parsed.ec == std::errc{}) highest = std::max(highest, number);
  }
  const std::string digits = std::to_string(highest + 1);
  const std::size_t zeros = kNumberDigits - std::min(digits.size(), kNumberDigits);
  return quarantine + "/" + std::string(zeros, '0') + digits + "." + name;
}

Result<std::string> move_to_quarantine(Disk& disk, const std::string& directory,
                                       const std::string& name, const std::string& quarantine) {
  ASSIGN_OR_RETURN(to, quarantine_path(disk, name, quarantine));
  const std::string from = directory + "/" + name;
  RETURN_IF_ERROR(disk.rename(from, to));
  return to;
}

Result<std::string> copy_to_quarantine(Disk& disk, const std::string& directory,
                                       const std::string& name, const std::string& quarantine) {
  ASSIGN_OR_RETURN(from, disk.open(directory + "/" + name, Disk::Access::read));
  ASSIGN_OR_RETURN(size, from->size());
  ASSIGN_OR_RETURN(path, quarantine_path(disk, name, quarantine));
  ASSIGN_OR_RETURN(to, disk.open(path, Disk::Access::create));
  std::string piece;
  for (std::uint64_t offset = 0; offset < size; offset += kCopiedPieceBytes) {
    piece.resize(std::min<std::uint64_t>(kCopiedPieceBytes, size - offset));
    if (!from->read_at(offset, piece)) continue;
    const auto written = to->write_at(offset, piece);
    if (written) continue;
    static_cast<void>(disk.remove(path));
    return written.error();
  }
  RETURN_IF_ERROR(to->sync());
  return path;
}

Result<void> quarantine_durably(Disk& disk, const std::string& directory, const std::string& name,
                                const std::string& quarantine) {
  RETURN_IF_ERROR(move_to_quarantine(disk, directory, name, quarantine));
  RETURN_IF_ERROR(disk.sync_directory(quarantine));
  return disk.sync_directory(directory);
}

Result<void> clean_quarantine(Disk& disk, const std::string& quarantine, std::uint64_t bytes_max) {
  ASSIGN_OR_RETURN(names, disk.list(quarantine));
  std::uint64_t bytes = 0;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    const std::string path = quarantine + "/" + *name;
    const auto file = disk.open(path, Disk::Access::read);
    if (file) {
      if (const auto size = (*file)->size()) bytes += *size;
    }
    if (bytes <= bytes_max) continue;
    RETURN_IF_ERROR(disk.remove(path));
  }
  return {};
}

}  // namespace paxledger::storage
