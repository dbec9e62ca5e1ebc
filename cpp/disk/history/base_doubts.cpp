#include "disk/history/base_doubts.hpp"

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "disk/history/checked_bytes.hpp"
#include "disk/storage/disk/atomic_write.hpp"

namespace paxledger::history {
namespace {

constexpr std::string_view kDoubtsMagicAndFormat{"PXLD\x01\0\0\0", 8};

std::string doubts_path(const std::string& directory) {
  return directory + "/base.doubts";
}

Result<BaseDoubts> read_doubts_file(storage::Disk& disk, const std::string& path) {
  ASSIGN_OR_RETURN(file, disk.open(path, storage::Disk::Access::read));
  ASSIGN_OR_RETURN(size, file->size());
  ASSIGN_OR_RETURN(bytes, read_checked(*file, path, 0, size - std::min(size, kCrcBytes)));
  ByteReader in(bytes);
  if (in.bytes(kDoubtsMagicAndFormat.size()) != kDoubtsMagicAndFormat) in.fail();
  const auto flags = in.number<std::uint8_t>();
  BaseDoubts doubts{(flags & 1) != 0, (flags & 2) != 0, (flags & 4) != 0};
  while (!in.empty()) doubts.unconfirmed.insert(in.id<Revision>());
  if (in.failed()) return damage_in(path, 0);
  return doubts;
}

}  // namespace

void BaseDoubts::add(const BaseDoubts& other) {
  is_incomplete = is_incomplete || other.is_incomplete;
  has_lost_values = has_lost_values || other.has_lost_values;
  is_all_unconfirmed = is_all_unconfirmed || other.is_all_unconfirmed;
  unconfirmed.insert(other.unconfirmed.begin(), other.unconfirmed.end());
}

Result<BaseDoubts> read_base_doubts(storage::Disk& disk, const std::string& directory) {
  ASSIGN_OR_RETURN(exists, disk.exists(doubts_path(directory)));
  if (!exists) return BaseDoubts();
  auto doubts = read_doubts_file(disk, doubts_path(directory));
  if (doubts || !storage::is_damage(doubts.error())) return doubts;
  return BaseDoubts{.is_incomplete = true, .is_all_unconfirmed = true};
}

Result<void> write_base_doubts(storage::Disk& disk, const std::string& directory,
                               const BaseDoubts& doubts) {
  const std::string path = doubts_path(directory);
  if (doubts == BaseDoubts()) {
    ASSIGN_OR_RETURN(exists, disk.exists(path));
    if (!exists) return {};
    RETURN_IF_ERROR(disk.remove(path));
    return disk.sync_directory(directory);
  }
  std::string bytes(kDoubtsMagicAndFormat);
  bytes += static_cast<char>((doubts.is_incomplete ? 1 : 0) + (doubts.has_lost_values ? 2 : 0) +
                             (doubts.is_all_unconfirmed ? 4 : 0));
  for (const Revision revision : doubts.unconfirmed) append_le(bytes, revision.value());
  append_le(bytes, storage::crc32c(bytes));
  return storage::write_atomically(disk, path + ".new", path,
                                   [&](storage::File& file) { return file.write_at(0, bytes); });
}

}  // namespace paxledger::history
