#include "disk/storage/log/log_scan.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.hpp"
#include "disk/storage/disk/crc32c.hpp"

namespace paxledger::storage {

namespace {

std::string_view content_of(std::string_view sector) {
  return sector.substr(0, kSectorContentBytes);
}
bool is_marked(std::string_view sector, Stamp stamp) {
  return sector[kSectorContentBytes] == stamp.mark;
}
bool is_zero(std::string_view data) {
  return data.find_first_not_of('\0') == std::string_view::npos;
}

// The limit of a segment's frames: the last sector is reserved for the seal.
std::uint64_t limit_of(std::string_view data) {
  return data.size() < kSectorBytes ? 0 : data.size() - kSectorBytes;
}

// A frame whose checksums are right.
struct IntactFrame {
  LogFrameHeader header;
  SharedBytes payload;
  std::uint64_t sectors = 0;
  bool clean = true;  // all marks are set and the padding is zero
};

// The frame at `offset`, if it is intact and ends before `limit`.
std::optional<IntactFrame> frame_at(std::string_view data, std::uint64_t offset,
                                    std::uint64_t limit, Stamp stamp) {
  if (offset + kSectorBytes > limit) return std::nullopt;
  const auto header = decode_log_frame_header(content_of(data.substr(offset, kSectorBytes)), stamp);
  if (!header) return std::nullopt;
  IntactFrame frame;
  frame.header = *header;
  frame.sectors = sectors_for(header->payload_length);
  if (frame.sectors * kSectorBytes > limit - offset) return std::nullopt;
  const std::string_view sectors = data.substr(offset, frame.sectors * kSectorBytes);
  std::string content = join_sectors(sectors);
  const std::size_t end = kLogFrameHeaderBytes + header->payload_length;
  frame.clean = is_zero(std::string_view(content).substr(end));
  for (std::uint64_t at = 0; at < sectors.size(); at += kSectorBytes) {
    frame.clean = frame.clean && is_marked(sectors.substr(at, kSectorBytes), stamp);
  }
  content.resize(end);
  frame.payload = SharedBytes(std::move(content)).slice(kLogFrameHeaderBytes);
  if (crc32c(frame.payload.view()) != header->payload_crc) return std::nullopt;
  return frame;
}

// Turns what earlier segments have left behind the intact frames into zeros.
void hide_earlier_segments(std::string& data, const ScannedSegment& segment) {
  if (!segment.stamp.is_reused()) return;
  for (std::uint64_t at = segment.end; at + kSectorBytes <= data.size(); at += kSectorBytes) {
    const std::string_view sector = std::string_view(data).substr(at, kSectorBytes);
    if (is_marked(sector, segment.stamp) || decode_log_frame_header(sector, segment.stamp))
      continue;
    std::fill_n(&data[at], kSectorBytes, '\0');
  }
}

class Scanner {
 public:
  Scanner(Disk& disk, const LogPlace& place) : disk_(disk), place_(place) {}

  Result<LogScan> run() {
    RETURN_IF_ERROR(list_segments());
    if (names_.empty()) {
      damage(place_.directory, 0, "the log " + place_.directory + " has no segment");
      return finish();
    }
    RETURN_IF_ERROR(find_begin());
    for (std::size_t i = 0; i < names_.size(); ++i) {
      if (names_[i] < begin_) continue;  // trimmed, or replaced by a new log
      RETURN_IF_ERROR(scan_segment(i));
    }
    return finish();
  }

 private:
  std::string path_of(std::uint64_t first) const {
    return place_.directory + "/" + segment_name(first);
  }

  void damage(const std::string& file, std::uint64_t offset, std::string text) {
    scan_.damages.push_back({file, offset, std::move(text)});
  }
  void notice(Notice::Level level, std::string text) {
    scan_.report.notices.push_back({level, std::move(text)});
  }
  [[nodiscard]] bool is_damaged() const { return !scan_.damages.empty(); }

  // "FILE at offset N: ".
  static std::string where(const std::string& file, std::uint64_t offset) {
    return file + " at offset " + std::to_string(offset) + ": ";
  }
  [[nodiscard]] std::string reach() const {
    return slot_max_ == Slot(0)
               ? "; no acceptance precedes it"
               : "; the acceptances before it reach slot " + std::to_string(slot_max_.value());
  }

  Result<void> list_segments() {
    ASSIGN_OR_RETURN(names, disk_.list(place_.directory));
    for (const std::string& name : names) {
      if (const auto sequence = parse_segment_name(name)) names_.push_back(*sequence);
    }
    std::sort(names_.begin(), names_.end());
    return {};
  }

  // The header of the newest segment names the oldest one that counts, unless a later trim frame
  // does.
  Result<void> find_begin() {
    begin_ = names_.front();
    ASSIGN_OR_RETURN(data, read_file(disk_, path_of(names_.back())));
    std::uint64_t sequence = names_.back();
    Stamp stamp;
    for (std::uint64_t offset = 0;; ++sequence) {
      const auto frame = frame_at(data, offset, data.size(), stamp);
      if (!frame || frame->header.sequence != sequence) return {};
      if (frame->header.kind == LogFrameKind::segment_header) {
        const auto header = decode_segment_header(frame->payload);
        if (header) begin_ = header->begin;
        if (header) stamp = header->stamp;
      } else if (frame->header.kind == LogFrameKind::trim) {
        const auto trim = decode_trim(frame->payload.view());
        if (trim) begin_ = trim->begin;
      }
      offset += frame->sectors * kSectorBytes;
    }
  }

  // Reads segment number `index` of names_. After damage, only to name further damage.
  Result<void> scan_segment(std::size_t index) {
    const std::uint64_t first = names_[index];
    const std::string path = path_of(first);
    const std::uint64_t expected = scan_.segments.empty() ? begin_ : scan_.next_sequence;
    if (first != expected && !is_damaged()) {
      damage(path_of(expected), 0,
             "no segment in " + place_.directory + " holds the frames " + std::to_string(expected) +
                 " to " + std::to_string(first - 1) + ", and " + segment_name(first) +
                 " follows them" + reach());
    }
    ASSIGN_OR_RETURN(data, read_file(disk_, path));
    const std::size_t damages = scan_.damages.size();
    const auto is_intact = [&] { return scan_.damages.size() == damages; };
    ScannedSegment segment;
    segment.first = first;
    segment.bytes = data.size();
    scan_.next_sequence = first;
    RETURN_IF_ERROR(take_header(path, data, segment));
    if (is_intact()) take_frames(path, data, segment);
    if (is_intact()) hide_earlier_segments(data, segment);
    if (is_intact()) judge_seal(path, data, segment, index + 1 == names_.size());
    if (is_intact()) judge_rest(path, data, segment, index);
    scan_.segments.push_back(segment);
    return {};
  }

  Result<void> take_header(const std::string& path, std::string_view data,
                           ScannedSegment& segment) {
    const auto frame = frame_at(data, 0, limit_of(data), {});
    if (!frame || frame->header.kind != LogFrameKind::segment_header ||
        frame->header.sequence != segment.first) {
      damage(path, 0, where(path, 0) + "the segment's header is damaged" + reach());
      return {};
    }
    const auto header = decode_segment_header(frame->payload);
    if (!header) {
      const std::string text = where(path, 0) + header.error().message;
      if (header.error().code == ErrorCode::configuration) {
        return Error{ErrorCode::configuration, text};
      }
      damage(path, 0, text);
      return {};
    }
    if (header->cluster != place_.cluster || header->node != place_.node) {
      damage(path, 0,
             where(path, 0) + "the segment is of node " + std::to_string(header->node.value()) +
                 " of cluster id " + std::to_string(header->cluster.value()) +
                 ", not of this directory");
      return {};
    }
    take_trim({header->begin, header->complete_above, header->blocks_through});
    if (header->segment_bytes != data.size()) {
      damage(path, data.size(),
             path + " is " + std::to_string(data.size()) + " bytes long, expected " +
                 std::to_string(header->segment_bytes) + reach());
      return {};
    }
    segment.begins_log = header->begins_log;
    segment.stamp = header->stamp;
    scan_.report.state.replay(paxos::PromiseRecord{header->promised});
    accept_frame(data, 0, *frame, segment);
    return {};
  }

  // Takes frames while they are intact and in sequence.
  void take_frames(const std::string& path, std::string_view data, ScannedSegment& segment) {
    const std::uint64_t limit = limit_of(data);
    for (;;) {
      const auto frame = frame_at(data, segment.end, limit, segment.stamp);
      if (!frame || frame->header.sequence != scan_.next_sequence) return;
      const std::uint64_t offset = segment.end;
      const Result<void> taken = take_payload(*frame, segment);
      if (!taken) {
        damage(path, offset, where(path, offset) + taken.error().message + reach());
        return;
      }
      accept_frame(data, offset, *frame, segment);
    }
  }

  Result<void> take_payload(const IntactFrame& frame, ScannedSegment& segment) {
    if (frame.header.kind == LogFrameKind::trim) {
      ASSIGN_OR_RETURN(trim, decode_trim(frame.payload.view()));
      take_trim(trim);
      return {};
    }
    if (frame.header.kind != LogFrameKind::records) {
      return Error{ErrorCode::damaged, "unexpected kind of frame"};
    }
    ASSIGN_OR_RETURN(records, decode_records(frame.payload));
    for (const auto& record : records) {
      scan_.report.state.replay(record);
      if (const auto* accept = std::get_if<paxos::AcceptRecord>(&record)) {
        segment.slot_max = std::max(segment.slot_max, accept->slot);
        slot_max_ = std::max(slot_max_, accept->slot);
      }
    }
    return {};
  }

  void take_trim(const TrimPayload& trim) {
    auto& report = scan_.report;
    report.complete_above = std::max(report.complete_above, trim.complete_above);
    report.blocks_through = std::max(report.blocks_through, trim.blocks_through);
  }

  void accept_frame(std::string_view data, std::uint64_t offset, const IntactFrame& frame,
                    ScannedSegment& segment) {
    const std::uint64_t bytes = frame.sectors * kSectorBytes;
    segment.end = offset + bytes;
    scan_.next_sequence = frame.header.sequence + 1;
    last_ = data.substr(offset, bytes);
    // Wrong padding or marks are harmless, because the payload is intact.
    if (!frame.clean || offset == 0) {
      last_ = encode_log_frame(frame.header.kind, frame.header.sequence, frame.payload.view(),
                               segment.stamp);
    }
    scan_.last_frame_offset = offset;
  }

  // Judges what follows the intact frames of a segment: nothing, a torn tail, or damage.
  void judge_rest(const std::string& path, std::string_view data, ScannedSegment& segment,
                  std::size_t index) {
    const bool newest = index + 1 == names_.size();
    const std::uint64_t next = scan_.next_sequence;
    const std::uint64_t limit = limit_of(data);
    const std::string_view rest = data.substr(segment.end, limit - segment.end);
    const std::size_t first_used = rest.find_first_not_of('\0');
    if (first_used == std::string_view::npos) return;
    if (const auto later = later_sequence(data, segment)) {
      damage(path, segment.end,
             where(path, segment.end) + "frame " + std::to_string(next) +
                 " is damaged, for frame " + std::to_string(*later) + " after it was written" +
                 reach());
      return;
    }
    // If the next segment starts with `next`, no frame was ever completed here. If it starts later,
    // this frame was acknowledged.
    if (!newest && names_[index + 1] > next) {
      damage(path, segment.end,
             where(path, segment.end) + "frame " + std::to_string(next) + " is damaged, for " +
                 segment_name(names_[index + 1]) + " follows it" + reach());
      return;
    }
    if (newest && !is_torn(data, segment)) {
      damage(path, segment.end,
             where(path, segment.end) + "frame " + std::to_string(next) +
                 " was written completely and is damaged" + reach());
      return;
    }
    const bool seal_dirty = segment.dirty_bytes > 0;
    segment.dirty_offset = segment.end + first_used / kSectorBytes * kSectorBytes;
    const std::size_t last_used = rest.find_last_not_of('\0');
    const std::uint64_t dirty_end =
        seal_dirty ? data.size() : segment.end + (last_used / kSectorBytes + 1) * kSectorBytes;
    segment.dirty_bytes = dirty_end - segment.dirty_offset;
    const bool is_torn_frame = newest && !is_zero(rest.substr(0, kSectorBytes));
    notice(Notice::Level::warning,
           where(path, segment.dirty_offset) +
               (is_torn_frame ? "frame " + std::to_string(next) +
                                    " was not completely written before a crash; removes this torn "
                                    "tail, which promised nothing"
                              : std::string("overwrites unused space that is not zero")));
  }

  // Rule 2 of the file comment, for the newest segment. Precondition: something after segment.end
  // is not zero, and nothing later is intact.
  static bool is_torn(std::string_view data, const ScannedSegment& segment) {
    const std::uint64_t limit = limit_of(data);
    const std::string_view sector = data.substr(segment.end, kSectorBytes);
    const auto header = decode_log_frame_header(content_of(sector), segment.stamp);
    // Without a header only the first sector is known to belong to the frame.
    if (!header) return !is_marked(sector, segment.stamp);
    const std::uint64_t bytes = sectors_for(header->payload_length) * kSectorBytes;
    if (bytes > limit - segment.end) return false;
    for (std::uint64_t at = segment.end; at < segment.end + bytes; at += kSectorBytes) {
      if (!is_marked(data.substr(at, kSectorBytes), segment.stamp)) return true;
    }
    return false;
  }

  // A seal proves that the next segment was durable and that this one is complete.
  void judge_seal(const std::string& path, std::string_view data, ScannedSegment& segment,
                  bool newest) {
    if (data.size() < 2 * kSectorBytes) return;
    const std::uint64_t offset = data.size() - kSectorBytes;
    const std::string_view sector = data.substr(offset);
    const std::uint64_t next = scan_.next_sequence;
    const auto seal = frame_at(data, offset, data.size(), segment.stamp);
    if (seal && seal->header.kind == LogFrameKind::seal) {
      segment.sealed = seal->header.sequence == next && seal->clean;
      if (!seal->clean) {
        notice(Notice::Level::warning, where(path, offset) + "unused bytes of the seal changed");
      }
      if (seal->header.sequence > next) {
        damage(path, segment.end,
               where(path, segment.end) + "the frames " + std::to_string(next) + " to " +
                   std::to_string(seal->header.sequence - 1) + " are damaged or missing" + reach());
      } else if (seal->header.sequence == next && newest) {
        damage(path_of(next), 0, path_of(next) + " is missing: the log continues there" + reach());
      } else if (seal->header.sequence < next) {
        damage(path, offset, where(path, offset) + "the seal belongs to another segment");
      }
      return;
    }
    if (is_zero(sector)) return;
    if (newest && is_marked(sector, segment.stamp)) {
      damage(path, offset,
             where(path, offset) + "the segment's seal is damaged and no segment follows it");
      return;
    }
    notice(Notice::Level::warning, where(path, offset) +
                                       "the segment's seal is damaged; writes it again, because "
                                       "the next segment exists");
    segment.sealed = false;
    if (newest) {
      segment.dirty_offset = offset;
      segment.dirty_bytes = kSectorBytes;
    }
  }

  // The sequence of an intact frame header above the next one, anywhere after segment.end.
  std::optional<std::uint64_t> later_sequence(std::string_view data,
                                              const ScannedSegment& segment) const {
    const std::uint64_t limit = limit_of(data);
    std::uint64_t from = segment.end;
    // Skip the frame itself, because its values may contain anything.
    const auto header =
        decode_log_frame_header(content_of(data.substr(from, kSectorBytes)), segment.stamp);
    if (header && header->sequence == scan_.next_sequence) {
      from += sectors_for(header->payload_length) * kSectorBytes;
    }
    for (std::uint64_t at = from; at + kSectorBytes <= limit; at += kSectorBytes) {
      const auto later =
          decode_log_frame_header(content_of(data.substr(at, kSectorBytes)), segment.stamp);
      if (later && later->sequence > scan_.next_sequence) return later->sequence;
    }
    return std::nullopt;
  }

  Result<LogScan> finish() {
    LogReport& report = scan_.report;
    report.lost = is_damaged();
    for (const LogDamage& one : scan_.damages) {
      report.damage += (report.damage.empty() ? "" : "; ") + one.text;
    }
    if (report.lost) {
      report.state = {};
      report.complete_above = Slot(0);
    }
    scan_.last_frame = std::move(last_);
    return std::move(scan_);
  }

  Disk& disk_;
  const LogPlace& place_;
  LogScan scan_;
  std::vector<std::uint64_t> names_;
  std::uint64_t begin_ = 0;
  Slot slot_max_;
  std::string last_;
};

}  // namespace

Result<LogScan> scan_log(Disk& disk, const LogPlace& place) {
  return Scanner(disk, place).run();
}

}  // namespace paxledger::storage
