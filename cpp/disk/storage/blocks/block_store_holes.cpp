// The holes of the block store: how they are found, and how new files take their place.
#include <algorithm>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/block_store.hpp"
#include "disk/storage/blocks/file_replacement.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {

// --- finding -------------------------------------------------------------------------------------

Result<void> BlockStore::survey(std::size_t file, bool is_thorough) {
  SurveyPlan plan{.cluster = place_.cluster,
                  .heights = heights_of(file),
                  .is_closed = file + 1 < files_.size(),
                  .is_thorough = is_thorough};
  if (is_thorough) {
    ASSIGN_OR_RETURN(hash, trusted_hash(plan.heights.last));
    plan.hash = hash;
  }
  ASSIGN_OR_RETURN(found, survey_block_file(disk_, path_of(plan.heights.first), plan));
  if (found.damage) ++damage_found_;
  found.began = files_[file].began;
  files_[file] = std::move(found);
  return {};
}

Result<void> BlockStore::index_file(std::size_t file) {
  return files_[file].indexed ? Result<void>() : survey(file, false);
}

Result<void> BlockStore::inspect(Height height) {
  const std::size_t count = files_through(height);
  if (count == 0) return {};
  RETURN_IF_ERROR(survey(count - 1, true));
  close_reader();
  if (compressing_ == files_[count - 1].first) is_compression_stale_ = true;
  if (count < files_.size()) return {};

  // Somebody may have put another file in the place of the open one, so appends begin a new one.
  RETURN_IF_ERROR(sync());
  head_.reset();
  if (!heights_of(count - 1).empty() || !files_.back().damage) return {};
  return remove_empty_head();
}

Result<std::optional<Digest>> BlockStore::trusted_hash(Height height) {
  if (height == height_) return hash_;
  if (snapshot_ && height == snapshot_->height) return std::optional(snapshot_->hash);

  const auto next = read(height.next(), 0);
  if (!next && next.error().code == ErrorCode::io) return next.error();
  if (next && !next->empty()) {
    const auto block = ledger::decode_block(next->front());
    if (block) return std::optional(block->header.previous);
  }
  // The header of a file repeats the hash, and outlasts damage to the file's first block.
  const auto file = std::ranges::find(files_, height.next(), &BlockFile::first);
  if (file == files_.end() || (file->damage && file->damage->untrusted_through > Height(0))) {
    return std::optional<Digest>();
  }
  return read_previous_hash(disk_, path_of(file->first));
}

std::vector<BlockStore::Defect> BlockStore::defects() const {
  std::vector<Defect> defects;
  const HeightRange front{first_, files_.empty() ? height_ : height_below(files_.front().first)};
  if (!front.empty()) {
    const std::string text = "the blocks " + front.text() + " are missing from " + place_.directory;
    defects.push_back({front, {.text = text, .gaps = {front}}});
  }
  for (std::size_t file = 0; file < files_.size(); ++file) {
    if (const auto& damage = files_[file].damage) {
      defects.push_back({damage->is_flawed ? heights_of(file) : damage->gaps.front(), *damage});
    }
  }
  return defects;
}

// --- filling -------------------------------------------------------------------------------------

Result<void> BlockStore::install(const std::string& temporary, HeightRange heights) {
  invariant(!heights.empty() && heights.last <= height_, "a repair adds no new height");
  const std::size_t count = files_through(heights.first);
  invariant(count == files_through(heights.last), "a new file covers at most one old file");
  const bool replaces = count > 0 && files_[count - 1].first == heights.first;
  const std::size_t index = replaces ? count - 1 : count;
  const Height end = count == files_.size() ? height_ : height_below(files_[count].first);

  // Read the new file back before the old one goes.
  ASSIGN_OR_RETURN(file, survey_block_file(disk_, temporary, {place_.cluster, heights}));
  if (file.damage) return Error{ErrorCode::io, file.damage->text};
  if (const HeightRange missing{heights.last.next(), end}; !missing.empty()) {
    file.damage = {.text = "the blocks " + missing.text() + " are missing", .gaps = {missing}};
  }
  RETURN_IF_ERROR(sync());  // Only the last file may have blocks that are not synced.

  const auto replaced =
      replace_block_file(disk_, temporary, place_.directory, heights.first, place_.quarantine);
  if (!replaced) return fail(replaced.error());
  if (heights.first < first_) {
    const auto recorded = write_first_block(disk_, place_.directory, heights.first);
    if (!recorded) return fail(recorded.error());
    first_ = heights.first;
  }

  if (count == files_.size()) head_.reset();
  if (replaces) {
    files_[index] = std::move(file);
  } else {
    files_.insert(files_.begin() + static_cast<std::ptrdiff_t>(index), std::move(file));
  }
  if (index > 0) forget_damage_above(index - 1);
  if (compressing_ == heights.first) is_compression_stale_ = true;
  close_reader();
  return {};
}

// The next file has taken over the last heights of this one.
void BlockStore::forget_damage_above(std::size_t file) {
  std::optional<FileDamage>& damage = files_[file].damage;
  if (!damage) return;
  const HeightRange own = heights_of(file);
  for (HeightRange& gap : damage->gaps) gap = gap.within(own);
  std::erase_if(damage->gaps, [](const HeightRange& gap) { return gap.empty(); });
  if (damage->gaps.empty() && !damage->is_flawed) damage.reset();
}

// --- damage that a start cannot apply ------------------------------------------------------------

// Moves the files from `file_first` on to the detached blocks. The first `offset` bytes of that
// file stay as a copy. Each step may be repeated after a crash.
Result<void> BlockStore::detach_from(Height file_first, std::uint64_t offset,
                                     std::vector<Notice>& notices) {
  const bool keeps_part = offset > kBlockFileHeaderBytes;
  const Height gone_from = keeps_part ? file_first.next() : file_first;
  const bool splits = keeps_part && !file_ends_at(file_first, offset);
  files_.resize(files_through(height_below(gone_from)));
  ASSIGN_OR_RETURN(firsts, list_block_files(disk_, place_.directory));
  std::erase_if(firsts, [gone_from](Height first) { return first < gone_from; });
  if (firsts.empty() && !splits) return {};

  const std::string detached = place_.detached();
  RETURN_IF_ERROR(disk_.make_directories(detached));
  RETURN_IF_ERROR(disk_.sync_directory(parent_of(detached)));
  for (auto first = firsts.rbegin(); first != firsts.rend(); ++first) {
    RETURN_IF_ERROR(quarantine_durably(disk_, place_.directory, block_file_name(*first), detached));
  }
  if (splits) RETURN_IF_ERROR(detach_rest_of(file_first, offset));
  notices.push_back({Notice::Level::warning, "keeps the blocks after the damage in " + detached +
                                                 ", and applies them once the gap is filled"});
  return {};
}

Result<void> BlockStore::detach_rest_of(Height file_first, std::uint64_t offset) {
  const std::string temporary = replacement_path(place_.directory);
  ASSIGN_OR_RETURN(source, salvage_block_file(disk_, path_of(file_first)));
  auto written = write_plain_file(disk_, temporary, {}, *source.file, 0, offset);
  if (!written && written.error().code == ErrorCode::disk_full) {
    RETURN_IF_ERROR(clean_quarantine(disk_, place_.quarantine, 0));
    written = write_plain_file(disk_, temporary, {}, *source.file, 0, offset);
  }
  if (!written) {
    return Error{written.error().code,
                 written.error().message + "; " + path_of(file_first) +
                     " is damaged, and its repair needs room for a copy of it"};
  }
  files_.back().compressed_bytes = 0;
  return replace_block_file(disk_, temporary, place_.directory, file_first, place_.detached());
}

}  // namespace paxledger::storage
