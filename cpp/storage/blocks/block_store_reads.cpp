// Finds and reads blocks in the block files.
#include <algorithm>
#include <utility>

#include "storage/blocks/block_file.hpp"
#include "storage/blocks/block_store.hpp"
#include "storage/disk/crc32c.hpp"

namespace paxledger::storage {
namespace {

// Most frames are smaller.
constexpr std::size_t kReadBytesMin = std::size_t{4} << 10;

}  // namespace

std::size_t BlockStore::file_of(Height height) const {
  const auto after =
      std::upper_bound(files_.begin(), files_.end(), height,
                       [](Height wanted, const BlockFile& file) { return wanted < file.first; });
  return static_cast<std::size_t>(after - files_.begin()) - 1;
}

Result<File*> BlockStore::reader(std::size_t file) {
  if (reader_ == nullptr || reader_file_ != file) {
    auto opened = open_block_file(disk_, path_of(files_[file].first), pieces_);
    if (!opened) return opened.error();
    files_[file].compressed_bytes = opened->compressed_bytes;
    reader_ = std::move(opened->file);
    reader_file_ = file;
  }
  return reader_.get();
}

Result<std::string> BlockStore::read_bytes(std::size_t file, std::uint64_t offset,
                                           std::uint64_t bytes) {
  auto source = reader(file);
  if (!source) return source.error();
  std::string data(std::min(bytes, files_[file].end - offset), '\0');
  const auto count = (*source)->read_at(offset, data);
  if (!count) return count.error();
  data.resize(*count);
  return data;
}

Error BlockStore::damaged(const BlockFile& file, std::uint64_t offset, Height height) const {
  return {ErrorCode::damaged, path_of(file.first) + " at offset " + std::to_string(offset) +
                                  ", height " + std::to_string(height.value()) +
                                  ": the block is not what was written"};
}

// Indexes a file that the start did not read, up to its first damaged header.
Result<void> BlockStore::index_file(std::size_t file) {
  BlockFile& in = files_[file];
  if (in.indexed) return {};
  auto source = reader(file);
  const auto size = source ? (*source)->size() : source.error();
  if (!size) return size.error();
  FrameReader frames(**source, path_of(in.first), *size);
  const auto header = frames.read_header();
  if (!header && header.error().code != ErrorCode::damaged) return header.error();
  const Height last =
      file + 1 < files_.size() ? Height(files_[file + 1].first.value() - 1) : height_;
  in.frames.keep(0);
  if (auto indexed = frames.index(in.first, last, in.frames); !indexed) return indexed;
  in.end = *size;
  in.indexed = true;
  return {};
}

// Follows the frames from the nearest indexed one. Returns the position of `height`, or that of the
// first frame before it with a damaged header.
Result<BlockStore::FramePlace> BlockStore::approach(std::size_t file, Height height) {
  if (auto indexed = index_file(file); !indexed) return indexed.error();
  const BlockFile& in = files_[file];
  if (in.frames.count() == 0) return FramePlace{in.first, 0};
  const FrameIndex::Mark mark =
      in.frames.at_or_before(std::min(height.value() - in.first.value(), in.frames.count() - 1));
  std::uint64_t offset = mark.offset;
  Height at = in.first.plus(mark.frame);
  if (at == height) return FramePlace{at, offset};
  height = std::min(height, in.first.plus(in.frames.count()));
  const auto data = read_bytes(file, mark.offset, FrameIndex::kStrideBytes + kFrameHeaderBytes);
  if (!data) return data.error();
  for (; at < height; at = at.next()) {
    const std::string_view rest =
        std::string_view(*data).substr(std::min(offset - mark.offset, data->size()));
    const auto header = decode_frame_header(rest);
    if (!header || header->height != at) return FramePlace{at, offset};
    offset += kFrameHeaderBytes + header->length;
  }
  return FramePlace{at, offset};
}

Result<std::uint64_t> BlockStore::offset_of(std::size_t file, Height height) {
  const auto place = approach(file, height);
  if (!place) return place.error();
  const BlockFile& in = files_[file];
  if (place->height != height || height >= in.first.plus(in.frames.count())) {
    return damaged(in, place->offset, place->height);
  }
  return place->offset;
}

Result<std::vector<SharedBytes>> BlockStore::read(Height first, std::size_t bytes_max) {
  std::vector<SharedBytes> blocks;
  if (first == Height(0) || first > height_) return blocks;
  if (first < first_) {
    return Error{ErrorCode::pruned, "block " + std::to_string(first.value()) +
                                        " is pruned; the first block of this node is " +
                                        std::to_string(first_.value())};
  }
  if (files_.empty() || first < files_.front().first) {
    return Error{ErrorCode::damaged, path_of(first_) + " is missing"};
  }
  const std::size_t index = file_of(first);
  const BlockFile& file = files_[index];
  const auto start = offset_of(index, first);
  if (!start) return start.error();
  auto data = read_bytes(index, *start, std::max(bytes_max, kReadBytesMin));
  if (!data) return data.error();
  const auto header = decode_frame_header(*data);
  if (header && kFrameHeaderBytes + header->length > data->size()) {
    data = read_bytes(index, *start, kFrameHeaderBytes + header->length);
    if (!data) return data.error();
  }
  const SharedBytes frames(std::move(*data));
  const Height last = file.first.plus(file.frames.count() - 1);
  std::size_t offset = 0;
  for (Height height = first; height <= last; height = height.next()) {
    const std::string_view rest = frames.view().substr(offset);
    const bool is_first = height == first;
    if (!is_first && offset + kFrameHeaderBytes > bytes_max) break;
    const auto frame = decode_frame_header(rest);
    if (!frame || frame->height != height) return damaged(file, *start + offset, height);
    const std::size_t end = offset + kFrameHeaderBytes + frame->length;
    if (!is_first && end > bytes_max) break;
    const std::string_view block = rest.substr(kFrameHeaderBytes, frame->length);
    if (block.size() != frame->length || crc32c(block) != frame->block_crc) {
      return damaged(file, *start + offset, height);
    }
    blocks.push_back(frames.slice(offset + kFrameHeaderBytes, frame->length));
    offset = end;
  }
  return blocks;
}

// Nothing if the block cannot be read.
std::optional<Timestamp> BlockStore::began(std::size_t file) {
  BlockFile& in = files_[file];
  if (in.began) return in.began;
  const auto source = reader(file);
  if (!source) return std::nullopt;
  FrameReader frames(**source, path_of(in.first), in.end);
  if (!frames.read_header()) return std::nullopt;
  const auto step = frames.next(in.first);
  if (!step || step->kind != FrameReader::Step::Kind::frame) return std::nullopt;
  const auto block = ledger::decode_block(SharedBytes::copy_of(step->block));
  if (block) in.began = block->header.proposal.timestamp;
  return in.began;
}

}  // namespace paxledger::storage
