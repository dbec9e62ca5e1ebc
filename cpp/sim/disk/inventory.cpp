#include "sim/disk/inventory.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/history/store.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/block_survey.hpp"
#include "disk/storage/blocks/pruning.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/snapshots/snapshot_store.hpp"

namespace paxledger::sim {
namespace {

class InventoryReader {
 public:
  InventoryReader(SimulatedDisk& disk, const storage::DirectoryPaths& paths, ClusterId cluster)
      : disk_(disk), paths_(paths), cluster_(cluster) {}

  Inventory read() {
    const auto first = storage::read_first_block(disk_, paths_.blocks());
    if (first) found_.first_block = *first;
    const auto firsts = storage::list_block_files(disk_, paths_.blocks());
    if (firsts) firsts_ = *firsts;
    for (const std::string& path : disk_.paths()) {
      if (!path.starts_with(paths_.quarantine())) read_file(path);
    }
    return std::move(found_);
  }

 private:
  void read_file(const std::string& path) {
    constexpr std::size_t kDigits = 20;
    const std::size_t dot = path.rfind('.');
    if (dot == std::string::npos || dot < kDigits) return;
    const std::string suffix = path.substr(dot);
    const auto height = storage::parse_height_name(path.substr(dot - kDigits), suffix);
    if (!height) return;

    // A start removes a replacement that has not taken over yet, so it is no copy.
    if (suffix == ".repaired" && std::ranges::binary_search(firsts_, *height)) return;
    if (suffix == ".cut" && *height != found_.first_block) return;

    if (suffix == ".blocks" || suffix == ".repaired" || suffix == ".cut") {
      read_blocks(path, *height);
    } else if (suffix == history::kSegmentSuffix) {
      if (!read_index(*height)) note_damage(*height, path);
    } else if (suffix == history::kBaseSuffix) {
      if (!read_base(*height)) note_damage(height->next(), path);
    } else if (suffix == storage::kSnapshotSuffix || suffix == storage::kReceivedSuffix) {
      if (read_snapshot(path, *height)) {
        found_.snapshot = std::max(found_.snapshot, *height);
      } else {
        found_.has_damaged_snapshot = true;
      }
    }
  }

  void note_damage(Height height, const std::string& path) {
    found_.damage = std::max(found_.damage, {height, path});
  }

  void read_blocks(const std::string& path, Height first) {
    const bool is_detached = !path.starts_with(paths_.blocks());
    if (is_detached) found_.has_detached_blocks = true;
    if (!is_detached && first < found_.first_block) return;
    const auto file =
        storage::survey_block_file(disk_, path, {cluster_, {first, storage::kHeightMax}});
    if (!file || (file->damage && file->damage->is_flawed)) note_damage(first, path);
    // A repair leaves the end of a file behind when a new file takes over those heights.
    const auto next = std::ranges::upper_bound(firsts_, first);
    const Height end = is_detached || next == firsts_.end() ? storage::kHeightMax : *next;
    for (std::size_t i = 0; file && i < file->frames.count() && first.plus(i) < end; ++i) {
      if (file->run_from(first.plus(i)).empty()) continue;
      found_.blocks.insert(first.plus(i));
      if (!is_detached) found_.stored.insert(first.plus(i));
    }
  }

  Result<void> read_index(Height first) {
    ASSIGN_OR_RETURN(table, history::Segment::check(disk_, paths_.history(), first));
    for (Height height = first; height <= table.span().last; height = height.next()) {
      found_.index.insert(height);
    }
    return {};
  }

  Result<void> read_base(Height height) {
    ASSIGN_OR_RETURN(base, history::Base::open(disk_, paths_.history(), height));
    for (std::size_t i = 0; i < base.page_count(); ++i) {
      ASSIGN_OR_RETURN(page, base.page(i));
      for (ByteReader in(page); !in.empty();) {
        const kv::Entry entry = kv::read_entry(in);
        found_.base.emplace(entry.key, entry.revision);
      }
    }
    return {};
  }

  Result<void> read_snapshot(const std::string& path, Height height) {
    ASSIGN_OR_RETURN(reader, storage::SnapshotReader::open(disk_, path, height));
    return reader.read_all([](const SharedBytes& /*piece*/) { return Result<void>(); });
  }

  SimulatedDisk& disk_;
  const storage::DirectoryPaths& paths_;
  ClusterId cluster_;
  std::vector<Height> firsts_;  // of the block files
  Inventory found_;
};

std::string ranges_text(const std::set<Height>& heights) {
  std::string text;
  for (const Height height : heights) {
    const std::string number = std::to_string(height.value());
    if (!heights.contains(storage::height_below(height))) {
      text += " " + number;
    } else if (!heights.contains(height.next())) {
      text += "-" + number;
    }
  }
  return text.empty() ? " none" : text;
}

}  // namespace

Inventory Inventory::of(SimulatedDisk& disk, const storage::DirectoryPaths& paths,
                        ClusterId cluster) {
  return InventoryReader(disk, paths, cluster).read();
}

bool Inventory::is_whole() const {
  if (!damage.second.empty() || has_damaged_snapshot || has_detached_blocks) return false;
  const Height last = blocks.empty() ? synced : std::max(synced, *blocks.rbegin());
  return snapshot.next() >= first_block &&
         blocks.size() == storage::HeightRange{first_block, last}.count();
}

std::string Inventory::text() const {
  return "blocks" + ranges_text(blocks) + ", index" + ranges_text(index) + ", snapshot " +
         std::to_string(snapshot.value()) + ", " + std::to_string(base.size()) +
         " values in the base" + (damage.second.empty() ? "" : ", damage in " + damage.second);
}

}  // namespace paxledger::sim
