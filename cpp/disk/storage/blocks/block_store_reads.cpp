// Finds and reads blocks in the block files.
#include <algorithm>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/block_store.hpp"

namespace paxledger::storage {

std::size_t BlockStore::files_through(Height height) const {
  const auto after = std::ranges::upper_bound(files_, height, {}, &BlockFile::first);
  return static_cast<std::size_t>(after - files_.begin());
}

HeightRange BlockStore::heights_of(std::size_t file) const {
  const bool is_last = file + 1 == files_.size();
  return {files_[file].first, is_last ? height_ : height_below(files_[file + 1].first)};
}

void BlockStore::close_reader() {
  reader_.reset();
  pieces_->clear();
}

Result<IndexedReader> BlockStore::reader(std::size_t file) {
  std::string path = path_of(files_[file].first);
  if (reader_ == nullptr || reader_file_ != file) {
    ASSIGN_OR_RETURN(opened, salvage_block_file(disk_, path, pieces_));
    files_[file].compressed_bytes = opened.compressed_bytes;
    reader_ = std::move(opened.file);
    reader_file_ = file;
  }
  return IndexedReader(*reader_, files_[file], std::move(path));
}

Result<std::vector<SharedBytes>> BlockStore::read(Height first, std::size_t bytes_max) {
  if (first == Height(0) || first > height_) return std::vector<SharedBytes>();
  if (first < first_) {
    return Error{ErrorCode::pruned, "block " + std::to_string(first.value()) +
                                        " is pruned; the first block of this node is " +
                                        std::to_string(first_.value())};
  }
  if (files_through(first) == 0) return Error{ErrorCode::damaged, path_of(first_) + " is missing"};

  const std::size_t index = files_through(first) - 1;
  RETURN_IF_ERROR(index_file(index));
  const BlockFile& file = files_[index];
  const auto is_in_hole = [&] {
    return file.damage && (first <= file.damage->untrusted_through || file.run_from(first).empty());
  };
  const auto attempt = [&]() -> Result<std::vector<SharedBytes>> {
    if (is_in_hole()) return Error{ErrorCode::damaged, file.damage->text};
    ASSIGN_OR_RETURN(source, reader(index));
    return source.read_first(file.run_from(first).within(heights_of(index)), bytes_max);
  };
  auto blocks = attempt();
  if (blocks || !is_damage(blocks.error()) || is_in_hole()) return blocks;
  RETURN_IF_ERROR(inspect(first));
  return attempt();
}

Result<BlockRun> BlockStore::read_last(HeightRange range, std::size_t bytes_max) {
  range = range.within({first_, height_});
  for (std::size_t index = files_through(range.last); index-- > 0;) {
    const HeightRange wanted = range.within(heights_of(index));
    if (wanted.empty()) break;
    RETURN_IF_ERROR(index_file(index));
    const auto attempt = [&]() -> Result<BlockRun> {
      const HeightRange run = files_[index].last_run_in(wanted);
      if (run.empty()) return BlockRun();
      ASSIGN_OR_RETURN(source, reader(index));
      return source.read_last(run, bytes_max);
    };
    auto run = attempt();
    if (!run && is_damage(run.error())) {
      RETURN_IF_ERROR(inspect(wanted.first));
      run = attempt();
    }
    if (!run || !run->blocks.empty()) return run;
  }
  return BlockRun();
}

// Nothing if the block cannot be read.
std::optional<Timestamp> BlockStore::began(std::size_t file) {
  BlockFile& in = files_[file];
  if (in.began || !reader(file)) return in.began;
  FrameReader frames(*reader_, path_of(in.first), in.end);
  if (!frames.read_header()) return std::nullopt;
  const auto step = frames.next(in.first);
  if (!step || step->kind != FrameReader::Step::Kind::frame) return std::nullopt;
  const auto block = ledger::decode_block(SharedBytes::copy_of(step->block));
  if (block) in.began = block->header.proposal.timestamp;
  return in.began;
}

}  // namespace paxledger::storage
