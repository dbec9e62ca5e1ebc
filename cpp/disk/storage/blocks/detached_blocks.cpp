#include "disk/storage/blocks/detached_blocks.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {
namespace {

BlockFile unsurveyed(Height first) {
  return {.first = first, .indexed = false};
}

}  // namespace

std::string DetachedBlocks::path_of(const Entry& entry) const {
  return place_.detached() + "/" + entry.name;
}

Result<void> DetachedBlocks::list() {
  entries_.clear();
  ASSIGN_OR_RETURN(exists, disk_.exists(place_.detached()));
  if (!exists) return {};
  ASSIGN_OR_RETURN(names, disk_.list(place_.detached()));
  for (const std::string& name : names) {
    // A file that an operator has put here has no number before its name.
    auto first = parse_block_file_name(name);
    if (!first) first = parse_block_file_name(name.substr(name.find('.') + 1));
    if (first > Height(0) && first < kHeightMax) entries_.push_back({name, unsurveyed(*first)});
  }
  std::ranges::stable_sort(entries_, {}, [](const Entry& entry) { return entry.file.first; });
  return {};
}

Result<BlockFile> DetachedBlocks::survey(const Entry& entry) const {
  return survey_block_file(disk_, path_of(entry), {place_.cluster, {entry.file.first, kHeightMax}});
}

std::vector<SharedBytes> DetachedBlocks::read(Height first, std::size_t bytes_max) {
  for (Entry& entry : entries_) {
    const HeightRange run = entry.file.run_from(first);
    if (run.empty()) continue;
    if (const auto source = salvage_block_file(disk_, path_of(entry))) {
      IndexedReader reader(*source->file, entry.file, path_of(entry));
      if (auto blocks = reader.read_first(run, bytes_max)) return std::move(*blocks);
    }
    entry.file.indexed = false;  // The file has changed since its survey.
  }
  return {};
}

BlockRun DetachedBlocks::read_last(HeightRange range, std::size_t bytes_max) {
  const auto top_of = [range](const Entry& entry) {
    const HeightRange run = entry.file.last_run_in(range);
    return run.empty() ? Height(0) : run.last;
  };
  const auto best = std::ranges::max_element(entries_, {}, top_of);
  if (best == entries_.end() || top_of(*best) == Height(0)) return {};
  if (const auto source = salvage_block_file(disk_, path_of(*best))) {
    IndexedReader reader(*source->file, best->file, path_of(*best));
    if (auto run = reader.read_last(best->file.last_run_in(range), bytes_max)) return *run;
  }
  best->file.indexed = false;
  return {};
}

Result<void> DetachedBlocks::release(std::size_t index, bool is_evidence) {
  const std::string path = path_of(entries_[index]);
  ASSIGN_OR_RETURN(exists, disk_.exists(path));
  if (exists && is_evidence) {
    const std::string name = block_file_name(entries_[index].file.first);
    ASSIGN_OR_RETURN(target, quarantine_path(disk_, name, place_.quarantine));
    RETURN_IF_ERROR(disk_.rename(path, target));
    RETURN_IF_ERROR(disk_.sync_directory(place_.quarantine));
  } else if (exists) {
    RETURN_IF_ERROR(disk_.remove(path));
  }
  if (exists) RETURN_IF_ERROR(disk_.sync_directory(place_.detached()));
  entries_.erase(entries_.begin() + static_cast<std::ptrdiff_t>(index));
  return {};
}

}  // namespace paxledger::storage
