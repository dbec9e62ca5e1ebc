#include "disk/storage/blocks/indexed_reader.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::storage {

Error IndexedReader::damage_at(std::uint64_t offset, Height height) const {
  return {ErrorCode::damaged, path_ + " at offset " + std::to_string(offset) + ", height " +
                                  std::to_string(height.value()) +
                                  ": the block is not what was written"};
}

Result<std::string> IndexedReader::read_bytes(std::uint64_t offset, std::uint64_t bytes) {
  std::string data(std::min(bytes, file_.end - std::min(offset, file_.end)), '\0');
  ASSIGN_OR_RETURN(count, source_.read_at(offset, data));
  data.resize(count);
  return data;
}

// Follows the frames from the nearest one that the index has.
Result<std::uint64_t> IndexedReader::offset_of(Height height) {
  const FrameIndex::Mark mark = file_.frames.at_or_before(height.value() - file_.first.value());
  std::uint64_t offset = mark.offset;
  Height at = file_.first.plus(mark.frame);
  if (at == height) return offset;

  ASSIGN_OR_RETURN(data, read_bytes(mark.offset, FrameIndex::kStrideBytes + kFrameHeaderBytes));
  for (; at < height; at = at.next()) {
    const std::size_t passed = std::min(offset - mark.offset, data.size());
    const auto header = decode_frame_header(std::string_view(data).substr(passed));
    if (!header || header->height != at) return damage_at(offset, at);
    offset += kFrameHeaderBytes + header->length;
  }
  return offset;
}

Result<std::vector<SharedBytes>> IndexedReader::read_first(HeightRange run, std::size_t bytes_max) {
  constexpr std::size_t kReadBytesMin = std::size_t{4} << 10;  // Most frames are smaller.
  ASSIGN_OR_RETURN(start, offset_of(run.first));
  ASSIGN_OR_RETURN(data, read_bytes(start, std::max(bytes_max, kReadBytesMin)));
  const auto header = decode_frame_header(data);
  if (header && kFrameHeaderBytes + header->length > data.size()) {
    ASSIGN_OR_RETURN(whole, read_bytes(start, kFrameHeaderBytes + header->length));
    data = std::move(whole);
  }

  const SharedBytes frames(std::move(data));
  std::vector<SharedBytes> blocks;
  std::size_t offset = 0;
  for (Height height = run.first; height <= run.last; height = height.next()) {
    const std::string_view rest = frames.view().substr(offset);
    if (!blocks.empty() && offset + kFrameHeaderBytes > bytes_max) break;
    const auto frame = decode_frame_header(rest);
    if (!frame || frame->height != height) return damage_at(start + offset, height);
    const std::size_t end = offset + kFrameHeaderBytes + frame->length;
    if (!blocks.empty() && end > bytes_max) break;
    const std::string_view block = rest.substr(kFrameHeaderBytes, frame->length);
    if (block.size() != frame->length || crc32c(block) != frame->block_crc) {
      return damage_at(start + offset, height);
    }
    blocks.push_back(frames.slice(offset + kFrameHeaderBytes, frame->length));
    offset = end;
  }
  return blocks;
}

Result<BlockRun> IndexedReader::read_last(HeightRange run, std::size_t bytes_max) {
  ASSIGN_OR_RETURN(last, read_first({run.last, run.last}, 0));
  if (run.count() == 1 || last.front().size() >= bytes_max) return BlockRun{run.last, last};
  const std::size_t room = bytes_max - last.front().size();

  // Frames can only be followed forwards. So begin at a mark, and drop what is too much.
  ASSIGN_OR_RETURN(end, offset_of(run.last));
  const auto marks = file_.frames.marks();
  auto mark = std::ranges::partition_point(
      marks, [&](const FrameIndex::Mark& each) { return each.offset + room <= end; });
  if (mark != marks.begin()) --mark;
  const HeightRange earlier = run.within({file_.first.plus(mark->frame), height_below(run.last)});
  ASSIGN_OR_RETURN(blocks, read_first(earlier, end - mark->offset));
  if (blocks.size() != earlier.count()) return damage_at(mark->offset, earlier.first);

  auto kept = blocks.end();
  for (std::size_t bytes = 0; kept != blocks.begin(); --kept) {
    bytes += std::prev(kept)->size();
    if (bytes > room) break;
  }
  blocks.erase(blocks.begin(), kept);
  const Height first(run.last.value() - blocks.size());
  blocks.push_back(last.front());
  return BlockRun{first, std::move(blocks)};
}

}  // namespace paxledger::storage
