#include "old_data/old_log.hpp"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"
#include "disk/storage/log/log_format.hpp"

namespace paxledger::old_data {
namespace {

using storage::kSectorBytes;
using storage::LogFrameKind;

struct OldFrame {
  storage::LogFrameHeader header;
  std::string payload;
};

struct OldSegment {
  std::vector<OldFrame> frames;  // intact, and in sequence
  std::uint64_t next = 0;        // the sequence after them
  std::uint64_t bytes = 0;
};

Error bad_log(const std::string& path, const std::string& problem) {
  return {ErrorCode::damaged, path + ": " + problem};
}

std::uint64_t bytes_of(const storage::LogFrameHeader& header) {
  return storage::sectors_for(header.payload_length) * kSectorBytes;
}

// The intact frame at the start of whole sectors.
std::optional<OldFrame> frame_at(std::string_view sectors) {
  const auto header = storage::decode_log_frame_header(sectors);
  if (!header || bytes_of(*header) > sectors.size()) return std::nullopt;
  std::string payload = storage::join_sectors(sectors.substr(0, bytes_of(*header)))
                            .substr(storage::kLogFrameHeaderBytes, header->payload_length);
  if (storage::crc32c(payload) != header->payload_crc) return std::nullopt;
  return OldFrame{*header, std::move(payload)};
}

bool has_all_marks(std::string_view sectors) {
  for (std::size_t at = kSectorBytes - 1; at < sectors.size(); at += kSectorBytes) {
    if (sectors[at] != storage::kSectorMark) return false;
  }
  return true;
}

// Whether the frame `next`, which is not intact at the start of `rest`, was acknowledged.
bool was_acknowledged(std::string_view rest, std::uint64_t next, bool is_newest) {
  if (rest.empty()) return false;
  const auto header = storage::decode_log_frame_header(rest);
  const std::uint64_t bytes = header ? bytes_of(*header) : kSectorBytes;
  // Skip the frame itself, because its values may look like frames.
  for (std::uint64_t at = header && header->sequence == next ? bytes : 0; at < rest.size();
       at += kSectorBytes) {
    const auto later = storage::decode_log_frame_header(rest.substr(at));
    if (later && later->sequence > next) return true;
  }
  // In an older segment, the name of the next one tells.
  return is_newest && (bytes > rest.size() || has_all_marks(rest.substr(0, bytes)));
}

Result<OldSegment> read_segment(storage::Disk& disk, const std::string& path, std::uint64_t first,
                                bool is_newest) {
  ASSIGN_OR_RETURN(data, storage::read_file(disk, path));
  if (data.size() % kSectorBytes != 0 || data.empty()) return bad_log(path, "it is cut short");
  OldSegment segment{.next = first, .bytes = data.size()};
  std::string_view rest = std::string_view(data).substr(0, data.size() - kSectorBytes);
  const std::string_view last_sector = std::string_view(data).substr(rest.size());
  while (auto frame = frame_at(rest)) {
    if (frame->header.sequence != segment.next) break;
    rest.remove_prefix(bytes_of(frame->header));
    segment.frames.push_back(std::move(*frame));
    ++segment.next;
  }
  if (segment.frames.empty() || was_acknowledged(rest, segment.next, is_newest)) {
    return bad_log(path, "frame " + std::to_string(segment.next) + " is damaged");
  }
  const auto seal = frame_at(last_sector);
  if (is_newest ? seal || has_all_marks(last_sector)
                : seal && seal->header.sequence != segment.next) {
    return bad_log(path, "its seal shows that later frames are missing");
  }
  return segment;
}

// Replays the frames of one node.
struct OldReplay {
  ClusterId cluster;
  NodeId node;
  Slot above;
  OldLog log;
  std::uint64_t begin = 0;  // the oldest segment that counts

  // False if the segment is malformed, or of another node.
  bool add(const OldSegment& segment) {
    for (const OldFrame& frame : segment.frames) {
      ByteReader in(frame.payload);
      const LogFrameKind kind = frame.header.kind;
      const bool is_header = &frame == &segment.frames.front();
      if (is_header != (kind == LogFrameKind::segment_header) || kind == LogFrameKind::seal) {
        return false;
      }
      if (is_header && !is_own_header(in, segment.bytes)) return false;
      if (kind != LogFrameKind::records) {
        begin = in.number<std::uint64_t>();
        log.complete_above = std::max(log.complete_above, in.id<Slot>());
        log.blocks_through = std::max(log.blocks_through, in.id<Height>());
      }
      while (!in.empty()) {
        if (!add_record(ByteReader(in.sized()))) return false;
      }
      if (in.failed()) return false;
    }
    return true;
  }

  bool is_own_header(ByteReader& in, std::uint64_t bytes) const {
    const auto version = in.number<std::uint16_t>();
    in.bytes(2);
    return version == 1 && in.id<NodeId>() == node && in.id<ClusterId>() == cluster &&
           in.number<std::uint64_t>() == bytes;
  }

  bool add_record(ByteReader in) {
    const auto kind = in.number<std::uint8_t>();
    if (kind == 1 || kind == 2) {
      const std::pair<Round, NodeId> ballot{in.id<Round>(), in.id<NodeId>()};
      const Slot slot = kind == 2 ? in.id<Slot>() : Slot(0);
      const std::string_view batch = in.rest();
      if (slot > above) log.accepted[slot] = {ballot, SharedBytes::copy_of(batch)};
    } else if (kind == 3) {
      std::uint32_t& known = log.generations[in.id<NodeId>()];
      known = std::max(known, in.number<std::uint32_t>());
    } else if (kind == 4) {
      log.abstains_through = in.id<Slot>();
      log.abstains_without_bound = in.number<std::uint8_t>() != 0;
    } else {
      return false;
    }
    return in.empty() && !in.failed();
  }
};

}  // namespace

Result<OldLog> read_old_log(storage::Disk& disk, const std::string& directory, ClusterId cluster,
                            NodeId node, Slot above) {
  ASSIGN_OR_RETURN(there, disk.exists(directory));
  ASSIGN_OR_RETURN(names, there ? disk.list(directory) : std::vector<std::string>());
  std::vector<std::uint64_t> firsts;
  for (const std::string& name : names) {
    if (const auto first = storage::parse_segment_name(name)) firsts.push_back(*first);
  }
  if (firsts.empty()) return bad_log(directory, "the log is missing");
  // Returns the sequence after the segment.
  const auto replay = [&](OldReplay& into, std::uint64_t first) -> Result<std::uint64_t> {
    const std::string path = directory + "/" + storage::segment_name(first);
    ASSIGN_OR_RETURN(segment, read_segment(disk, path, first, first == firsts.back()));
    if (!into.add(segment)) return bad_log(path, "not a segment of format 1 of this node");
    return segment.next;
  };
  OldReplay newest{cluster, node, Slot(UINT64_MAX)};
  RETURN_IF_ERROR(replay(newest, firsts.back()));
  if (newest.begin > firsts.back()) return bad_log(directory, "the log ends before it begins");
  OldReplay all{cluster, node, above};
  std::uint64_t expected = newest.begin;
  for (const std::uint64_t first : firsts) {
    if (first < newest.begin) continue;
    if (first != expected) {
      return bad_log(directory, "frame " + std::to_string(expected) + " is missing");
    }
    ASSIGN_OR_RETURN(next, replay(all, first));
    expected = next;
  }
  return std::move(all.log);
}

}  // namespace paxledger::old_data
