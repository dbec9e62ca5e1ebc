#include "disk/upkeep/stamp.hpp"

#include "base/try.hpp"
#include "disk/storage/disk/height_files.hpp"

namespace paxledger::upkeep {

Stamp::Stamp(storage::Disk& disk, std::string directory, std::string_view suffix)
    : disk_(disk), directory_(std::move(directory)), suffix_(suffix) {
  const auto found = storage::list_heights(disk_, directory_, suffix_);
  if (found && !found->empty()) value_ = found->back().value();
}

Result<void> Stamp::set(std::uint64_t value) {
  value_ = value;
  const auto path_of = [this](Height number) {
    return directory_ + "/" + storage::height_name(number, suffix_);
  };
  const Height wanted(value);
  ASSIGN_OR_RETURN(found, storage::list_heights(disk_, directory_, suffix_));
  if (found.empty()) RETURN_IF_ERROR(disk_.open(path_of(wanted), storage::Disk::Access::create));
  for (const Height old : found) {
    if (old != wanted) RETURN_IF_ERROR(disk_.rename(path_of(old), path_of(wanted)));
  }
  return disk_.sync_directory(directory_);
}

Result<void> Stamp::clear() {
  value_.reset();
  return storage::remove_heights(disk_, directory_, suffix_);
}

}  // namespace paxledger::upkeep
