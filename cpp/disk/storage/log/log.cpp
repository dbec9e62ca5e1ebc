#include "disk/storage/log/log.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "disk/storage/log/log_scan.hpp"
#include "disk/storage/recovery/quarantine.hpp"

namespace paxledger::storage {

namespace {

constexpr std::string_view kSpareName = "spare.new";
// Used when no spare is ready. Not kSpareName, because another thread may be preparing that one.
constexpr std::string_view kUnpreparedName = "segment.new";
// A spare is written and synced in pieces of this size.
constexpr std::uint64_t kPreparedPieceBytes = std::uint64_t{256} << 10;
// Blocks are synced every 32 MiB, so two segments are trimmed at a time, or three.
constexpr std::size_t kReusableMax = 3;
// More frames than a segment holds, so that a new log never repeats a sequence.
constexpr std::uint64_t kSequenceGap = 10'000'000;

// Clears the marks first, each a change of one byte, so that after a crash no sector looks more
// complete than before.
Result<void> write_zeros(Disk& disk, const std::string& path, std::uint64_t offset,
                         std::uint64_t bytes) {
  ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::write));
  std::string data(bytes, '\0');
  RETURN_IF_ERROR(file->read_at(offset, data));
  for (std::uint64_t at = kSectorContentBytes; at < bytes; at += kSectorBytes) data[at] = '\0';
  for (int pass = 0; pass < 2; ++pass) {
    RETURN_IF_ERROR(file->write_at(offset, data));
    RETURN_IF_ERROR(file->sync());
    data.assign(bytes, '\0');
  }
  return {};
}

Result<void> write_seal(File& file, const auto& segment, std::uint64_t next) {
  std::string payload;
  append_le(payload, segment.first);
  RETURN_IF_ERROR(
      file.write_at(segment.bytes - kSectorBytes,
                    encode_log_frame(LogFrameKind::seal, next, payload, segment.stamp)));
  return file.sync();
}

// Removes torn tails and writes missing seals. Every step may be repeated after a crash.
Result<void> repair_segments(Disk& disk, const LogPlace& place, const LogScan& scan) {
  for (std::size_t i = 0; i < scan.segments.size(); ++i) {
    const ScannedSegment& segment = scan.segments[i];
    const std::string path = place.directory + "/" + segment_name(segment.first);
    if (segment.dirty_bytes > 0) {
      RETURN_IF_ERROR(write_zeros(disk, path, segment.dirty_offset, segment.dirty_bytes));
    }
    if (i + 1 < scan.segments.size() && !segment.sealed) {
      ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::write));
      RETURN_IF_ERROR(write_seal(*file, segment, scan.segments[i + 1].first));
    }
  }
  return {};
}

}  // namespace

Log::Log(Disk& disk, LogPlace place, LogOptions options)
    : disk_(disk), place_(std::move(place)), options_(options) {
  invariant(options_.segment_bytes % kSectorBytes == 0 && options_.segment_bytes >= 8192,
            "a segment is a whole number of sectors and holds more than its header");
}

std::string Log::spare_path() const {
  return place_.directory + "/" + std::string(kSpareName);
}

Result<Log::Opened> Log::open(Disk& disk, const LogPlace& place, const LogOptions& options) {
  ASSIGN_OR_RETURN(scan, scan_log(disk, place));
  Opened opened;
  opened.report = std::move(scan.report);
  if (opened.report.lost) return opened;

  // The newest segment may not be durable yet, and a seal must not name it before it is.
  RETURN_IF_ERROR(disk.sync_directory(place.directory));
  RETURN_IF_ERROR(repair_segments(disk, place, scan));
  std::unique_ptr<Log> log(new Log(disk, place, options));
  for (const ScannedSegment& segment : scan.segments) {
    log->segments_.push_back({segment.first, segment.bytes, segment.slot_max, segment.stamp});
  }
  log->next_sequence_ = scan.next_sequence;
  log->head_offset_ = scan.segments.back().end;
  log->complete_above_ = opened.report.complete_above;
  log->blocks_through_ = opened.report.blocks_through;
  log->promised_ = opened.report.state.promised;
  ASSIGN_OR_RETURN(head,
                   disk.open(place.directory + "/" + segment_name(log->segments_.back().first),
                             Disk::Access::write));
  log->head_ = std::move(head);
  // Write the last frame again, because its sync may have failed. After a failed sync the kernel
  // may hold clean pages that the disk does not have, so another sync alone proves nothing.
  RETURN_IF_ERROR(log->head_->write_at(scan.last_frame_offset, scan.last_frame));
  RETURN_IF_ERROR(log->head_->sync());
  RETURN_IF_ERROR(scan.segments.front().begins_log
                      ? log->quarantine_before(scan.segments.front().first)
                      : log->remove_segments_before(scan.segments.front().first));
  opened.log = std::move(log);
  return opened;
}

Result<std::unique_ptr<Log>> Log::start_over(Disk& disk, const LogPlace& place,
                                             const LogOptions& options, Height blocks_through) {
  ASSIGN_OR_RETURN(names, disk.list(place.directory));
  std::uint64_t highest = 0;
  for (const std::string& name : names) {
    highest = std::max(highest, parse_segment_name(name).value_or(0));
  }
  std::unique_ptr<Log> log(new Log(disk, place, options));
  log->next_sequence_ = highest == 0 ? 1 : highest + kSequenceGap;
  log->blocks_through_ = blocks_through;
  const std::uint64_t begin = log->next_sequence_;
  // The header of the new segment says that the log begins there. If a crash keeps the old segments
  // from being moved, open() moves them.
  RETURN_IF_ERROR(log->create_segment(options.segment_bytes, true));
  RETURN_IF_ERROR(log->quarantine_before(begin));
  return log;
}

Result<void> Log::fail(const Error& error) {
  if (error.code == ErrorCode::disk_full) return error;
  failed_ = true;
  failure_ = error;
  return error;
}

void Log::remember(const paxos::DurableRecord& record) {
  promised_ = std::max(promised_, std::visit([](const auto& each) { return each.ballot; }, record));
  if (const auto* accept = std::get_if<paxos::AcceptRecord>(&record)) {
    segments_.back().slot_max = std::max(segments_.back().slot_max, accept->slot);
  }
}

Result<void> Log::append(std::span<const paxos::DurableRecord> records) {
  if (failed_) return failure_;
  const std::vector<SharedBytes> payload = encode_records(records);
  if (size_of_parts(payload) > kLogFramePayloadMax) {
    return fail({ErrorCode::too_large, "a frame of the log holds at most 1 GiB"});
  }
  RETURN_IF_ERROR(write_frame(LogFrameKind::records, payload));
  for (const auto& record : records) remember(record);
  return {};
}

Result<void> Log::write_frame(LogFrameKind kind, const std::vector<SharedBytes>& payload) {
  const std::uint64_t bytes = sectors_for(size_of_parts(payload)) * kSectorBytes;
  if (head_offset_ + bytes > segments_.back().bytes - kSectorBytes) RETURN_IF_ERROR(rotate(bytes));
  const auto written = head_->write_at(
      head_offset_, encode_log_frame(kind, next_sequence_, payload, segments_.back().stamp));
  if (!written) return fail(written.error());
  const auto synced = head_->sync();
  if (!synced) return fail(synced.error());
  head_offset_ += bytes;
  ++next_sequence_;
  last_write_bytes_ = bytes;
  return {};
}

Result<void> Log::rotate(std::uint64_t bytes_needed) {
  // A frame that is too large for a segment gets a larger one, with room for header and seal.
  const std::uint64_t overhead = 8 * kSectorBytes;
  const std::uint64_t bytes = std::max(options_.segment_bytes, bytes_needed + overhead);
  std::unique_ptr<File> closed = std::move(head_);
  const Segment before = segments_.back();
  const auto created = create_segment(bytes, false);
  if (!created) {
    head_ = std::move(closed);
    return created.error();
  }
  const auto sealed = write_seal(*closed, before, segments_.back().first);
  // Not `disk_full`: the log already uses the new segment, so the call cannot be repeated.
  if (!sealed) return fail({ErrorCode::io, sealed.error().message});
  return {};
}

Result<std::string> Log::take_file(SegmentHeader& header) {
  const bool has_usual_size = header.segment_bytes == options_.segment_bytes;
  if (has_usual_size && !reusable_.empty()) {
    const Segment old = reusable_.back();
    reusable_.pop_back();
    header.format_version = kLogFormatVersion;
    // The salt must differ from that of the old seal.
    header.stamp = {*old.stamp.next_mark(),
                    static_cast<std::uint32_t>(options_.secret + next_sequence_)};
    return place_.directory + "/" + segment_name(old.first);
  }
  if (has_usual_size && std::exchange(spare_ready_, false)) return spare_path();
  std::string path = place_.directory + "/" + std::string(kUnpreparedName);
  RETURN_IF_ERROR(prepare_spare(disk_, path, header.segment_bytes));
  return path;
}

Result<void> Log::create_segment(std::uint64_t bytes, bool begins_log) {
  SegmentHeader header;
  header.begins_log = begins_log;
  header.node = place_.node;
  header.cluster = place_.cluster;
  header.segment_bytes = bytes;
  header.begin = segments_.empty() ? next_sequence_ : segments_.front().first;
  header.complete_above = complete_above_;
  header.blocks_through = blocks_through_;
  header.promised = promised_;
  const auto path = take_file(header);
  if (!path) return fail(path.error());
  const std::string frame = encode_log_frame(LogFrameKind::segment_header, next_sequence_,
                                             encode_segment_header(header), header.stamp);

  auto file = disk_.open(*path, Disk::Access::write);
  if (!file) return fail(file.error());
  const auto written = (*file)->write_at(0, frame);
  if (!written) return fail(written.error());
  const auto synced = (*file)->sync();
  if (!synced) return fail(synced.error());
  file->reset();
  const std::string final_path = place_.directory + "/" + segment_name(next_sequence_);
  const auto renamed = disk_.rename(*path, final_path);
  if (!renamed) return fail(renamed.error());
  const auto settled = disk_.sync_directory(place_.directory);
  if (!settled) return fail(settled.error());
  // Open it again, so that later errors have the new name.
  auto head = disk_.open(final_path, Disk::Access::write);
  if (!head) return fail(head.error());
  head_ = std::move(*head);
  head_offset_ = frame.size();
  segments_.push_back({next_sequence_, bytes, Slot(0), header.stamp});
  ++next_sequence_;
  return {};
}

Result<void> Log::trim(Height blocks_through) {
  if (failed_) return failure_;
  return blocks_through > blocks_through_ ? remove_covered(blocks_through) : Result<void>();
}

Result<bool> Log::forget(Height mark) {
  if (failed_) return failure_;
  if (mark > forgets_) {
    reusable_.clear();  // they are removed with the present segment
    RETURN_IF_ERROR(rotate(0));
    forgets_ = mark;
    forgets_below_ = segments_.back().first;
    RETURN_IF_ERROR(remove_covered(blocks_through_));
  }
  return segments_.front().first >= forgets_below_;
}

Slot Log::awaited_slot() const {
  Slot slot;
  for (const Segment& segment : segments_) {
    if (segment.first < forgets_below_) slot = std::max(slot, segment.slot_max);
  }
  return slot;
}

Result<void> Log::remove_covered(Height blocks_through) {
  std::size_t keep_from = 0;
  Slot complete_above = complete_above_;
  while (keep_from + 1 < segments_.size() &&
         segments_[keep_from].slot_max <= slot_of(blocks_through)) {
    complete_above = std::max(complete_above, segments_[keep_from].slot_max);
    ++keep_from;
  }
  // Write the trim frame before removing files. After a crash in between, open() removes them.
  const std::uint64_t begin = segments_[keep_from].first;
  const SharedBytes payload(encode_trim({begin, complete_above, blocks_through}));
  RETURN_IF_ERROR(write_frame(LogFrameKind::trim, {payload}));
  complete_above_ = complete_above;
  blocks_through_ = blocks_through;
  for (const Segment& old : std::span(segments_).first(keep_from)) {
    const bool is_reusable = reuses_files_ && old.first >= forgets_below_ &&
                             old.bytes == options_.segment_bytes && old.stamp.next_mark();
    if (is_reusable && reusable_.size() < kReusableMax) reusable_.push_back(old);
  }
  segments_.erase(segments_.begin(), segments_.begin() + static_cast<std::ptrdiff_t>(keep_from));
  return keep_from == 0 ? Result<void>() : remove_segments_before(begin);
}

Result<void> Log::remove_segments_before(std::uint64_t begin) {
  const auto old = segments_on_disk_before(begin);
  if (!old) return fail(old.error());
  if (old->empty()) return {};
  for (const std::string& name : *old) {
    const auto removed = disk_.remove(place_.directory + "/" + name);
    if (!removed) return fail(removed.error());
  }
  const auto settled = disk_.sync_directory(place_.directory);
  return settled ? settled : fail(settled.error());
}

Result<void> Log::quarantine_before(std::uint64_t begin) {
  const auto old = segments_on_disk_before(begin);
  if (!old) return fail(old.error());
  if (old->empty()) return {};
  for (const std::string& name : *old) {
    const auto moved = move_to_quarantine(disk_, place_.directory, name, place_.quarantine);
    if (!moved) return fail(moved.error());
  }
  // Sync the new directory first, so that a crash leaves each file in at least one directory.
  for (const std::string& directory : {place_.quarantine, place_.directory}) {
    const auto settled = disk_.sync_directory(directory);
    if (!settled) return fail(settled.error());
  }
  return {};
}

Result<std::vector<std::string>> Log::segments_on_disk_before(std::uint64_t begin) {
  ASSIGN_OR_RETURN(names, disk_.list(place_.directory));
  std::erase_if(names, [this, begin](const std::string& name) {
    const auto sequence = parse_segment_name(name);
    return !sequence || *sequence >= begin ||
           std::ranges::count(reusable_, *sequence, &Segment::first) > 0;
  });
  return names;
}

namespace {

Result<void> write_spare(Disk& disk, const std::string& path, std::uint64_t bytes,
                         const std::function<void(std::uint64_t done)>& pace) {
  ASSIGN_OR_RETURN(file, disk.open(path, Disk::Access::create));
  RETURN_IF_ERROR(file->reserve(bytes));
  const std::string zeros(std::min(bytes, kPreparedPieceBytes), '\0');
  for (std::uint64_t done = 0; done < bytes;) {
    if (pace) pace(done);
    const auto piece =
        std::string_view(zeros).substr(0, std::min(kPreparedPieceBytes, bytes - done));
    RETURN_IF_ERROR(file->write_at(done, piece));
    RETURN_IF_ERROR(file->sync());
    done += piece.size();
  }
  return {};
}

}  // namespace

Result<void> prepare_spare(Disk& disk, const std::string& path, std::uint64_t bytes,
                           const std::function<void(std::uint64_t done)>& pace) {
  ASSIGN_OR_RETURN(there, disk.exists(path));
  if (there) RETURN_IF_ERROR(disk.remove(path));
  auto written = write_spare(disk, path, bytes, pace);
  if (!written) (void)disk.remove(path);  // free its space
  return written;
}

}  // namespace paxledger::storage
