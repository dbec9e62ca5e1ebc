#include "storage/recovery/quarantine.hpp"

#include <algorithm>
#include <charconv>
#include <system_error>

namespace paxledger::storage {

namespace {

constexpr std::size_t kNumberDigits = 6;
constexpr std::size_t kCopiedPieceBytes = std::size_t{4} << 20;

}  // namespace

Result<std::string> quarantine_path(Disk& disk, const std::string& name,
                                    const std::string& quarantine) {
  const auto names = disk.list(quarantine);
  if (!names) return names.error();
  std::uint64_t highest = 0;
  for (const std::string& there : *names) {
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
  auto to = quarantine_path(disk, name, quarantine);
  if (!to) return to.error();
  const std::string from = directory + "/" + name;
  const auto renamed = disk.rename(from, *to);
  if (!renamed) return renamed.error();
  return to;
}

Result<std::string> copy_to_quarantine(Disk& disk, const std::string& directory,
                                       const std::string& name, const std::string& quarantine) {
  auto from = disk.open(directory + "/" + name, Disk::Access::read);
  if (!from) return from.error();
  const auto size = (*from)->size();
  if (!size) return size.error();
  auto path = quarantine_path(disk, name, quarantine);
  if (!path) return path.error();
  auto to = disk.open(*path, Disk::Access::create);
  if (!to) return to.error();
  std::string piece;
  for (std::uint64_t offset = 0; offset < *size; offset += kCopiedPieceBytes) {
    piece.resize(std::min<std::uint64_t>(kCopiedPieceBytes, *size - offset));
    if (!(*from)->read_at(offset, piece)) continue;
    const auto written = (*to)->write_at(offset, piece);
    if (written) continue;
    static_cast<void>(disk.remove(*path));
    return written.error();
  }
  const auto synced = (*to)->sync();
  if (!synced) return synced.error();
  return path;
}

Result<void> quarantine_durably(Disk& disk, const std::string& directory, const std::string& name,
                                const std::string& quarantine) {
  const auto moved = move_to_quarantine(disk, directory, name, quarantine);
  if (!moved) return moved.error();
  const auto settled = disk.sync_directory(quarantine);
  return settled ? disk.sync_directory(directory) : settled;
}

Result<void> clean_quarantine(Disk& disk, const std::string& quarantine, std::uint64_t bytes_max) {
  const auto names = disk.list(quarantine);
  if (!names) return names.error();
  std::uint64_t bytes = 0;
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    const std::string path = quarantine + "/" + *name;
    const auto file = disk.open(path, Disk::Access::read);
    const auto size = file ? (*file)->size() : file.error();
    bytes += size ? *size : 0;
    if (bytes <= bytes_max) continue;
    const auto removed = disk.remove(path);
    if (!removed) return removed.error();
  }
  return {};
}

}  // namespace paxledger::storage
