#include "sim/disk/rot.hpp"

#include <iterator>

#include "disk/history/store.hpp"
#include "disk/storage/snapshots/snapshot_store.hpp"

namespace paxledger::sim {

std::optional<Rot> Rot::draw(const SimulatedDisk& disk, const storage::DirectoryPaths& paths,
                             bool is_running, Prng& random) {
  const std::pair<std::string, std::string_view> parts[] = {
      {paths.blocks(), ".blocks"},
      {paths.blocks(), ".blocks"},
      {paths.history(), history::kSegmentSuffix},
      {paths.history(), history::kBaseSuffix},
      {paths.snapshots(), storage::kSnapshotSuffix}};
  const auto& [directory, suffix] = parts[random.below(std::size(parts))];
  std::vector<std::string> files;
  for (const std::string& path : disk.paths()) {
    if (path.starts_with(directory) && path.ends_with(suffix)) files.push_back(path);
  }
  if (files.empty()) return std::nullopt;
  const std::string& path = files[random.below(files.size())];
  const std::size_t size = disk.content(path).size();
  if (size == 0) return std::nullopt;

  // Without its name or with a bad sector, an open file would also lose the blocks that are still
  // to come, and nobody can tell whether those will have another copy.
  const bool grows = is_running && directory == paths.blocks() && path == files.back();
  return Rot{static_cast<Kind>(random.below(grows ? 2 : 4)), path, random.below(size)};
}

void Rot::apply(SimulatedDisk& disk) const {
  std::string bytes = disk.content(path);
  switch (kind) {
    case Kind::flipped:
      bytes[offset] = static_cast<char>(bytes[offset] ^ (1 << offset % 8));
      return disk.overwrite(path, std::move(bytes));
    case Kind::cut:
      return disk.overwrite(path, bytes.substr(0, offset));
    case Kind::deleted:
      return disk.lose(path);
    case Kind::bad_sector:
      return disk.break_sector(path, offset);
  }
}

std::string Rot::text() const {
  static constexpr const char* kVerbs[] = {" has a flipped bit", " is cut", " is deleted",
                                           " has a bad sector"};
  return path + kVerbs[static_cast<std::size_t>(kind)] +
         (kind == Kind::deleted ? "" : " at offset " + std::to_string(offset));
}

}  // namespace paxledger::sim
