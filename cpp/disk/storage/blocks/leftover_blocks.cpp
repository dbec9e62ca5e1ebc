#include "disk/storage/blocks/leftover_blocks.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"

namespace paxledger::storage {

std::string LeftoverBlocks::path_of(Height first) const {
  return store_.place().directory + "/" + block_file_name(first);
}

std::vector<HeightRange> LeftoverBlocks::flawed_files() const {
  std::vector<HeightRange> files;
  for (const BlockStore::Defect& defect : store_.defects()) {
    if (defect.damage.is_flawed) files.push_back(defect.heights);
  }
  return files;
}

Result<const BlockFile*> LeftoverBlocks::whole_file(Height first) {
  // New damage may be in a file that has replaced a surveyed one.
  if (damage_found_ != store_.damage_found()) surveys_.clear();
  damage_found_ = store_.damage_found();

  if (!surveys_.contains(first)) {
    const SurveyPlan plan{.cluster = store_.place().cluster, .heights = {first, kHeightMax}};
    ASSIGN_OR_RETURN(file, survey_block_file(disk_, path_of(first), plan));
    surveys_.emplace(first, std::move(file));
  }
  return &surveys_.at(first);
}

Result<BlockRun> LeftoverBlocks::read_last(HeightRange range, std::size_t bytes_max) {
  range = range.within({store_.first(), store_.height()});
  BlockRun highest;
  for (const HeightRange& own : flawed_files()) {
    const HeightRange wanted = range.from(std::max(own.last, highest.heights().last).next());
    if (wanted.empty()) break;
    const auto attempt = [&]() -> Result<BlockRun> {
      ASSIGN_OR_RETURN(file, whole_file(own.first));
      const HeightRange run = file->last_run_in(wanted);
      if (run.empty()) return BlockRun();
      ASSIGN_OR_RETURN(source, salvage_block_file(disk_, path_of(own.first)));
      return IndexedReader(*source.file, *file, path_of(own.first)).read_last(run, bytes_max);
    };
    auto run = attempt();
    if (!run && is_damage(run.error())) {
      surveys_.erase(own.first);  // The file has changed since its survey.
      run = attempt();
    }
    if (!run) return run;
    if (!run->blocks.empty()) highest = std::move(*run);
  }
  return highest;
}

bool LeftoverBlocks::fills_known_gap(const BlockFile& file, HeightRange leftovers) const {
  const auto fills = [&](HeightRange gap) {
    return !file.last_run_in(gap.within(leftovers)).empty();
  };
  return std::ranges::any_of(store_.defects(), [&](const BlockStore::Defect& defect) {
    const HeightRange untrusted{defect.heights.first, defect.damage.untrusted_through};
    return fills(untrusted) || std::ranges::any_of(defect.damage.gaps, fills);
  });
}

Result<bool> LeftoverBlocks::is_needed(HeightRange own, Height lowest) {
  HeightRange leftovers{std::max(own.last.next(), lowest), store_.height()};
  if (leftovers.empty()) return false;
  surveys_.erase(own.first);  // A leftover that has rotted since must not keep its file for ever.
  ASSIGN_OR_RETURN(file, whole_file(own.first));
  leftovers.last = file->last_run_in(leftovers).last;
  if (leftovers.empty()) return false;
  if (fills_known_gap(*file, leftovers)) return true;

  RETURN_IF_ERROR(store_.inspect(leftovers.first));
  const BlockStore::Extent extent = store_.extent();
  for (const BlockStore::Extent::FileExtent& later : extent.files) {
    if (later.first <= leftovers.first || later.first > leftovers.last) continue;
    RETURN_IF_ERROR(store_.inspect(later.first));
  }
  return fills_known_gap(*file, leftovers);
}

Result<std::optional<Height>> LeftoverBlocks::find_needed_file(HeightRange firsts, Height lowest) {
  for (const HeightRange& own : flawed_files()) {
    if (!firsts.contains(own.first)) continue;
    ASSIGN_OR_RETURN(must_stay, is_needed(own, lowest));
    if (must_stay) return std::optional(own.first);
  }
  return std::optional<Height>();
}

}  // namespace paxledger::storage
