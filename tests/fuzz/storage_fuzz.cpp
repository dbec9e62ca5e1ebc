// The files of a data directory, in today's formats and in format 1. Their seeds get the checksum 0
// (zero_checksum.cpp).

#include "base/byte_reader.hpp"
#include "base/invariant.hpp"
#include "disk/storage/blocks/compressed_file.hpp"
#include "disk/storage/log/log_scan.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "disk/storage/sightings_file.hpp"
#include "disk/storage/snapshots/snapshot_file.hpp"
#include "fuzz/memory_files.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"
#include "old_data/old_directory.hpp"
#include "old_data/old_log.hpp"

namespace paxledger::fuzz {
namespace {

// A segment must have the size that its header names, so each input is padded to this one.
constexpr std::size_t kSegmentBytes = 12 * storage::kSectorBytes;
// Offsets in a frame of the log, and in the first frame of a segment.
constexpr std::size_t kLogChecksumsAt = 20;
constexpr std::size_t kSegmentClusterAt = storage::kLogFrameHeaderBytes + 8;
constexpr std::size_t kSegmentSizeAt = storage::kLogFrameHeaderBytes + 16;

void set_number(std::string& bytes, std::size_t at, std::uint64_t number) {
  std::string encoded;
  append_le(encoded, number);
  bytes.replace(at, encoded.size(), encoded);
}

// Returns the first frames of a real log as a small segment.
std::string log_seed(const std::string& cluster) {
  std::string segment = sample(cluster + "/data/node-1/log/" + storage::segment_name(1));
  segment.resize(kSegmentBytes - 3 * storage::kSectorBytes);
  for (std::size_t at = 0; at < segment.size(); at += storage::kSectorBytes) {
    const bool begins_frame = read_le<std::uint32_t>(segment, at) == storage::kLogFrameMagic;
    if (begins_frame) set_number(segment, at + kLogChecksumsAt, 0);
  }
  set_number(segment, kSegmentSizeAt, kSegmentBytes);
  return segment;
}

bool fuzz_log_segment(std::string_view input) {
  std::string segment(input);
  segment.resize(kSegmentBytes);
  const ClusterId cluster(read_le<std::uint64_t>(segment, kSegmentClusterAt));
  sim::SimulatedDisk disk;
  put_file(disk, "log/" + storage::segment_name(1), segment);
  const auto old = old_data::read_old_log(disk, "log", cluster, NodeId(1), Slot(0));
  if (old && !old->accepted.empty()) return true;
  const auto scan = storage::scan_log(disk, {"log", "quarantine", cluster, NodeId(1)});
  if (!scan) return false;
  invariant(scan->report.lost == !scan->damages.empty(), "a lost log names its damage");
  return !scan->report.lost && scan->next_sequence > 2;
}

Seeds log_segment_seeds() {
  return {log_seed("85e0529/timers"), log_seed("6ae62e5/reserved-keys")};
}

// Most of a segment is padding, so its records have a target of their own.
bool fuzz_log_records(std::string_view input) {
  const auto records = storage::decode_records(SharedBytes::copy_of(input));
  if (!records) return false;
  std::string again;
  for (const auto& part : storage::encode_records(*records)) again += part.view();
  invariant(again == input, "records have one encoding");
  return true;
}

Seeds log_record_seeds() {
  const std::string segment = log_seed("85e0529/timers");
  Seeds seeds;
  for (std::size_t at = 0; at < segment.size() / 2; at += storage::kSectorBytes) {
    const std::string content = storage::join_sectors(std::string_view(segment).substr(at));
    const auto header = storage::decode_log_frame_header(content);
    if (header && header->kind == storage::LogFrameKind::records) {
      seeds.push_back(content.substr(storage::kLogFrameHeaderBytes, header->payload_length));
    }
  }
  return seeds;
}

bool fuzz_block_file(std::string_view input) {
  const std::string path = "node/blocks/" + storage::block_file_name(Height(1));
  sim::SimulatedDisk disk;
  put_file(disk, path, input);
  const auto opened = storage::open_block_file(disk, path);
  if (!opened) return false;
  const auto header = storage::FrameReader(*opened->file, path, opened->size).read_header();
  if (!header) return false;

  old_data::OldChainReader old(disk, "node", header->cluster);
  std::size_t old_blocks = 0;
  while (old.next()) ++old_blocks;

  const storage::BlockStore::Extent extent{
      .files = {{Height(1), opened->size}}, .height = Height(100), .bytes = opened->size};
  const auto report =
      storage::verify_blocks(disk, {"node/blocks", "node/quarantine", header->cluster}, extent, {});
  return old_blocks > 0 || (report && report->blocks > 0);
}

std::string block_file_seed(const std::string& cluster) {
  std::string file = sample_block_file(cluster);
  file.resize(storage::kBlockFileHeaderBytes - sizeof(std::uint32_t));
  append_le(file, std::uint32_t{0});
  Height height;
  for (const std::string& block : sample_blocks(cluster)) {
    height = height.next();
    storage::append_frame(file, height, block);
  }
  return file;
}

Seeds block_file_seeds() {
  const std::string plain = block_file_seed("85e0529/timers");
  sim::SimulatedDisk disk;
  put_file(disk, "blocks/plain", plain);
  const auto size = storage::compress_block_file(disk, "blocks/plain", "blocks/compressed", {},
                                                 /*piece_bytes=*/1024);
  invariant(size.ok(), "the sample can be compressed");
  return {plain, *storage::read_file(disk, "blocks/compressed"),
          block_file_seed("6ae62e5/reserved-keys")};
}

// Reads the frames. The target `forged_state` reads what they hold.
bool fuzz_snapshot_file(std::string_view input) {
  (void)storage::SnapshotFrame{Height(1), 0, SharedBytes::copy_of(input)}.is_intact();
  sim::SimulatedDisk disk;
  put_file(disk, "snapshots/file", input);
  return storage::check_snapshot(disk, "snapshots/file", Height(1)).ok();
}

Seeds snapshot_file_seeds() {
  std::string file;
  for (const char* const piece : {"checkpoint", "entries", ""}) {
    file += storage::SnapshotFrame::of(Height(1), file.size(), piece).bytes.view();
  }
  return {file};
}

bool fuzz_identity(std::string_view input) {
  sim::SimulatedDisk disk;
  put_file(disk, "node/identity", input);
  if (old_data::read_old_identity(disk, "node")) return true;
  const auto identity = storage::decode_identity(input);
  if (!identity) return false;
  const auto again = storage::decode_identity(storage::encode_identity(*identity));
  invariant(again && *again == *identity, "an identity survives encoding");
  return true;
}

Seeds identity_seeds() {
  Seeds seeds{sample("85e0529/timers/data/node-1/identity"),
              sample("6ae62e5/reserved-keys/data/node-1/identity")};
  for (std::string& text : seeds)
    text.replace(text.rfind("crc32c "), text.size(), "crc32c 00000000\n");
  return seeds;
}

bool fuzz_sightings(std::string_view input) {
  const storage::DirectoryPaths paths{"node"};
  sim::SimulatedDisk disk;
  put_file(disk, paths.sightings(), input);
  return !storage::read_sightings(disk, paths).empty();
}

Seeds sightings_seeds() {
  std::string file = sample("85e0529/timers/data/node-1/sightings");
  file.resize(file.size() - sizeof(std::uint32_t));
  append_le(file, std::uint32_t{0});
  return {file};
}

}  // namespace

Targets storage_targets() {
  return {{"log_segment", fuzz_log_segment, log_segment_seeds},
          {"log_records", fuzz_log_records, log_record_seeds},
          {"block_file", fuzz_block_file, block_file_seeds},
          {"snapshot_file", fuzz_snapshot_file, snapshot_file_seeds},
          {"identity", fuzz_identity, identity_seeds},
          {"sightings", fuzz_sightings, sightings_seeds}};
}

}  // namespace paxledger::fuzz
