#include "disk/storage/stored_formats.hpp"

#include <algorithm>

#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "disk/storage/log/log_format.hpp"

namespace paxledger::storage {

namespace {

std::optional<std::uint16_t> format_of_log(Disk& disk, const std::string& directory) {
  const auto names = disk.list(directory);
  if (!names) return std::nullopt;
  const auto name = std::find_if(names->begin(), names->end(), [](const std::string& each) {
    return parse_segment_name(each).has_value();
  });
  if (name == names->end()) return std::nullopt;
  const auto sector = read_file(disk, directory + "/" + *name, kSectorContentBytes);
  const auto header = sector ? decode_log_frame_header(*sector) : std::nullopt;
  if (!header || header->kind != LogFrameKind::segment_header) return std::nullopt;
  const std::string payload = sector->substr(kLogFrameHeaderBytes, header->payload_length);
  if (payload.size() < 2 || crc32c(payload) != header->payload_crc) return std::nullopt;
  return read_le<std::uint16_t>(payload, 0);
}

std::optional<std::uint16_t> format_of_blocks(Disk& disk, const std::string& directory) {
  const auto firsts = list_block_files(disk, directory);
  if (!firsts || firsts->empty()) return std::nullopt;
  const std::string path = directory + "/" + block_file_name(firsts->front());
  const auto file = open_block_file(disk, path);
  if (!file) return std::nullopt;
  FrameReader reader(*file->file, path, file->size);
  if (!reader.read_header()) return std::nullopt;
  const auto step = reader.next(firsts->front());
  if (!step || step->kind != FrameReader::Step::Kind::frame || step->block.size() < 2) {
    return std::nullopt;
  }
  return read_le<std::uint16_t>(step->block, 0);
}

}  // namespace

StoredFormats stored_formats(Disk& disk, const std::string& root) {
  return {format_of_log(disk, root + "/log"), format_of_blocks(disk, root + "/blocks")};
}

Result<void> check_stored_formats(Disk& disk, const std::string& root) {
  const auto [log, blocks] = stored_formats(disk, root);
  if (log && (*log < kZeroedLogFormatVersion || *log > kLogFormatVersion)) {
    return other_format(root + "/log", *log, kLogFormatVersion);
  }
  if (blocks && *blocks != ledger::kFormatVersion) {
    return other_format(root + "/blocks", *blocks, ledger::kFormatVersion);
  }
  return {};
}

Error other_format(const std::string& what, unsigned found, unsigned own) {
  return {ErrorCode::configuration,
          what + " has format " + std::to_string(found) + ", and this program reads format " +
              std::to_string(own) +
              (found < own ? "; stop all nodes, and convert their data with `paxledger upgrade`"
                           : "; use the newer release that wrote it")};
}

}  // namespace paxledger::storage
