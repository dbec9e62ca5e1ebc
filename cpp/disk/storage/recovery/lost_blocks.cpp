#include "disk/storage/recovery/lost_blocks.hpp"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

#include "base/try.hpp"
#include "core/ledger/block.hpp"
#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/disk/atomic_write.hpp"
#include "disk/storage/disk/large_files.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {
namespace {

constexpr std::string_view kLostSuffix = ".blocks";
constexpr std::size_t kLostHashDigits = 12;

// Removes "HEIGHT-" from the start of `name`.
std::optional<Height> take_lost_height(std::string_view& name) {
  std::uint64_t height = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), height);
  name.remove_prefix(static_cast<std::size_t>(end - name.data()));
  if (error != std::errc{} || !name.starts_with('-')) return std::nullopt;
  name.remove_prefix(1);
  return Height(height);
}

Result<void> write_lost_file(File& file, const BlockFileHeader& header, const BlockSource& source) {
  std::string bytes = encode_block_file_header(header);
  std::uint64_t offset = 0;
  for (Height next = header.first; !bytes.empty();) {
    RETURN_IF_ERROR(write_steadily(file, offset, bytes));
    offset += bytes.size();
    bytes.clear();
    const auto blocks = source(next);
    if (!blocks) break;
    for (const SharedBytes& block : *blocks) {
      append_frame(bytes, next, block.view());
      next = next.next();
    }
  }
  return {};
}

}  // namespace

Result<void> keep_lost_blocks(Disk& disk, const DirectoryPaths& paths, ClusterId cluster,
                              Height first, Height last, const BlockSource& source) {
  RETURN_IF_ERROR(disk.make_directories(paths.lost()));
  RETURN_IF_ERROR(disk.sync_directory(paths.root));
  BlockFileHeader header{cluster, first, {}};
  Digest hash;
  if (const auto blocks = source(first); blocks && !blocks->empty()) {
    if (const auto block = ledger::decode_block(blocks->front())) {
      header.previous = block->header.previous;
      hash = block->hash;
    }
  }
  const std::string name = std::to_string(first.value()) + "-" + std::to_string(last.value()) +
                           "-" + hash.hex().substr(0, kLostHashDigits) + std::string(kLostSuffix);
  return write_atomically(disk, paths.lost() + "/blocks.new", paths.lost() + "/" + name,
                          [&](File& file) { return write_lost_file(file, header, source); });
}

Result<std::vector<LostFile>> list_lost_blocks(Disk& disk, const DirectoryPaths& paths) {
  std::vector<LostFile> files;
  ASSIGN_OR_RETURN(there, disk.exists(paths.lost()));
  if (!there) return files;
  ASSIGN_OR_RETURN(names, disk.list(paths.lost()));
  for (const std::string& name : names) {
    std::string_view rest = name;
    const auto first = take_lost_height(rest);
    const auto last = take_lost_height(rest);
    if (!first || !last || !rest.ends_with(kLostSuffix)) continue;
    files.push_back({paths.lost() + "/" + name, *first, *last});
  }
  std::ranges::stable_sort(files, {}, &LostFile::first);
  return files;
}

Result<void> read_lost_blocks(Disk& disk, const LostFile& file, const BlockConsumer& consume) {
  ASSIGN_OR_RETURN(opened, disk.open(file.path, Disk::Access::read));
  ASSIGN_OR_RETURN(size, opened->size());
  const auto named = [&](ErrorCode code, const std::string& text) {
    return Error{code, file.path + ": " + text};
  };
  FrameReader reader(*opened, file.path, size);
  const auto header = reader.read_header();
  if (!header) return named(header.error().code, header.error().message);
  for (Height height = header->first;; height = height.next()) {
    ASSIGN_OR_RETURN(step, reader.next(height));
    if (step.kind == FrameReader::Step::Kind::end) return {};
    if (step.kind != FrameReader::Step::Kind::frame) {
      return named(ErrorCode::damaged, "block " + std::to_string(height.value()) + " is damaged");
    }
    const auto block = ledger::decode_block(SharedBytes::copy_of(step.block));
    if (!block) return named(ErrorCode::damaged, block.error().message);
    RETURN_IF_ERROR(consume(*block));
  }
}

Result<void> dismiss_lost_blocks(Disk& disk, const DirectoryPaths& paths) {
  ASSIGN_OR_RETURN(files, list_lost_blocks(disk, paths));
  for (const LostFile& file : files) {
    const std::string name = file.path.substr(paths.lost().size() + 1);
    RETURN_IF_ERROR(quarantine_durably(disk, paths.lost(), name, paths.quarantine()));
  }
  return clean_quarantine(disk, paths.quarantine());
}

}  // namespace paxledger::storage
