#include "disk/storage/recovery/salvage.hpp"

#include <algorithm>
#include <functional>

#include "base/try.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/snapshots/snapshot_file.hpp"

namespace paxledger::storage {
namespace {

Result<std::vector<std::string>> names_or_none(Disk& disk, const std::string& folder) {
  ASSIGN_OR_RETURN(is_there, disk.exists(folder));
  if (!is_there) return std::vector<std::string>();
  return disk.list(folder);
}

bool is_name_of_lost_file(const std::string& name) {
  return name.ends_with(".blocks") && std::ranges::count(name, '-') == 2;
}

// Moves past the frame of block `at`, and returns whether its header allowed that. If it is the
// block after `height`, and `consume` takes it, `height` rises.
Result<bool> salvage_frame(FrameReader& reader, Height at, Height& height,
                           const BlockConsumer& consume) {
  if (at != height.next()) return reader.skip(at);
  ASSIGN_OR_RETURN(step, reader.next(at));
  if (step.kind != FrameReader::Step::Kind::frame) return reader.skip(at);
  const auto block = ledger::decode_block(SharedBytes::copy_of(step.block));
  if (block && consume(*block)) height = at;
  return true;
}

}  // namespace

Result<Salvage> Salvage::open(Disk& disk, const std::vector<std::string>& roots,
                              ClusterId cluster) {
  Salvage salvage(disk, cluster);
  for (const std::string& root : roots) RETURN_IF_ERROR(salvage.add_directory({root}));
  for (const std::string& root : roots) RETURN_IF_ERROR(salvage.add_quarantine({root}));
  std::ranges::stable_sort(salvage.snapshots_, std::greater(), &Snapshot::height);
  return salvage;
}

Result<void> Salvage::add_directory(const DirectoryPaths& paths) {
  const std::size_t begin = sources_.size();
  ASSIGN_OR_RETURN(blocks, names_or_none(*disk_, paths.blocks()));
  for (const std::string& name : blocks) add_file(paths.blocks(), name, false);
  // Each of these files ends before the next begins, so those below a snapshot are never read.
  for (std::size_t i = begin; i + 1 < sources_.size(); ++i) sources_[i].end = sources_[i + 1].first;

  for (const std::string& folder : {paths.detached(), paths.snapshots()}) {
    ASSIGN_OR_RETURN(names, names_or_none(*disk_, folder));
    for (const std::string& name : names) add_file(folder, name, false);
  }
  return {};
}

Result<void> Salvage::add_quarantine(const DirectoryPaths& paths) {
  ASSIGN_OR_RETURN(names, names_or_none(*disk_, paths.quarantine()));
  ASSIGN_OR_RETURN(lost, names_or_none(*disk_, paths.lost()));
  if (std::ranges::any_of(lost, is_name_of_lost_file) ||
      std::ranges::any_of(names, is_name_of_lost_file)) {
    warnings_.insert(paths.quarantine() +
                     " is left out: it may have blocks that the majority rejected");
    return {};
  }
  for (const std::string& name : names) add_file(paths.quarantine(), name, true);
  return {};
}

void Salvage::add_file(const std::string& folder, const std::string& name, bool is_quarantined) {
  // A file that was moved may have a number and a dot before its own name.
  std::string_view own = name;
  while (std::ranges::count(own, '.') > 1) own.remove_prefix(own.find('.') + 1);
  const std::string path = folder + "/" + name;
  if (const auto height = parse_height_name(own, kSnapshotSuffix)) {
    snapshots_.push_back({path, *height, is_quarantined});
    known_through_ = std::max(known_through_, *height);
  } else if (const auto first = parse_block_file_name(own); first && *first > Height(0)) {
    sources_.push_back({path, *first, std::nullopt});
  }
}

void Salvage::follow(Height height, const BlockConsumer& consume) {
  // After each gain the search begins again, so that the preferred files are asked first.
  std::size_t next = 0;
  while (next < sources_.size()) {
    Source& source = sources_[next];
    const bool may_have_it =
        source.first <= height.next() && (!source.end || height.next() < *source.end);
    next = may_have_it && advance(source, height, consume) ? 0 : next + 1;
  }
  // The files behind a gap tell how much is lost.
  for (Source& source : sources_) {
    if (!source.end) advance(source, height, consume);
  }
}

// Returns whether `height` has risen.
bool Salvage::advance(Source& source, Height& height, const BlockConsumer& consume) {
  const Height before = height;
  if (const auto read = read_source(source, height, consume); !read) {
    warnings_.insert("cannot use all of " + source.path + ": " + read.error().message);
  }
  return height > before;
}

Result<void> Salvage::read_source(Source& source, Height& height, const BlockConsumer& consume) {
  ASSIGN_OR_RETURN(file, open_block_file(*disk_, source.path));
  FrameReader reader(*file.file, source.path, file.size);
  // Frames can be checked on their own, so a damaged file header does not matter.
  const auto header = reader.read_header();
  if (!header && header.error().code != ErrorCode::damaged) return header.error();
  if (header && header->cluster != cluster_) {
    return Error{ErrorCode::configuration, "it belongs to another cluster"};
  }
  const Height bound = source.first.plus(file.size / kFrameBytesMin);
  Height last(source.first.value() - 1);
  for (;;) {
    ASSIGN_OR_RETURN(found, reader.skip_to_header(reader.offset(), last, bound));
    if (!found) break;
    last = *found;
    ASSIGN_OR_RETURN(has_moved, salvage_frame(reader, last, height, consume));
    if (!has_moved) break;  // The file ends within this block.
  }
  source.end = last.next();
  known_through_ = std::max(known_through_, last);
  return {};
}

}  // namespace paxledger::storage
