// The write-ahead log: what this node promised. docs/spec/log-format.md describes the files.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/log/log_format.hpp"
#include "disk/storage/log/log_scan.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

struct LogOptions {
  std::uint64_t segment_bytes = std::uint64_t{16} << 20;  // a multiple of kSectorBytes, >= 8 KiB
  std::uint64_t secret = 0;                               // random; for Stamp::salt
};

// Invariants:
//  1. When append() succeeds, its records and all before them survive a power loss.
//  2. Frame k + 1 is written only after the sync of frame k returned, so a crash can tear only the
//     last frame.
//  3. The newest header or trim frame names the oldest segment that counts. The segments from there
//     on hold all acceptances above complete_above().
//  4. After the first error every further call fails. The exception is `disk_full`: the call had no
//     effect, and may be repeated with the same records.
// Not thread-safe. Does not own the disk.
class Log {
 public:
  struct Opened {
    std::unique_ptr<Log> log;  // null if report.lost; call start_over() then
    LogReport report;
  };
  // Reads the log, cuts off a torn tail, finishes an interrupted rotation or trim, and syncs what
  // it reports. Errors: io; configuration (newer format).
  static Result<Opened> open(Disk& disk, const LogPlace& place, const LogOptions& options);

  // Starts an empty log, for a new node or after the log was lost, and quarantines existing
  // segments. Blocks up to `blocks_through` are known to be synced.
  static Result<std::unique_ptr<Log>> start_over(Disk& disk, const LogPlace& place,
                                                 const LogOptions& options,
                                                 Height blocks_through = {});

  // Writes the records as one frame, in order, and syncs it.
  Result<void> append(std::span<const paxos::DurableRecord> records);

  // Blocks up to `blocks_through` are synced: removes old segments that only have acceptances up to
  // that height.
  Result<void> trim(Height blocks_through);

  // Works towards a log that has none of the records from before the first call with this `mark`,
  // and returns whether it is there. It starts a new segment, so that trim() can remove the others.
  Result<bool> forget(Height mark);
  // The highest slot that is accepted in the segments that forget() waits to remove. They stay
  // until the block of that slot is synced.
  [[nodiscard]] Slot awaited_slot() const;

  // From now on, trim() keeps a few files, and new segments overwrite them. That saves writing
  // zeros.
  void reuse_files() { reuses_files_ = true; }

  // prepare_spare() has made the file for the next segment.
  void spare_is_ready() { spare_ready_ = true; }
  [[nodiscard]] bool wants_spare() const { return !spare_ready_; }
  [[nodiscard]] std::string spare_path() const;
  [[nodiscard]] std::uint64_t segment_bytes() const { return options_.segment_bytes; }

  [[nodiscard]] Slot complete_above() const { return complete_above_; }
  [[nodiscard]] Height blocks_through() const { return blocks_through_; }
  [[nodiscard]] std::uint64_t next_sequence() const { return next_sequence_; }
  [[nodiscard]] std::size_t segment_count() const { return segments_.size(); }
  // Written to disk by the last append().
  [[nodiscard]] std::uint64_t last_write_bytes() const { return last_write_bytes_; }

 private:
  struct Segment {
    std::uint64_t first = 0;  // sequence of its header frame, and its name
    std::uint64_t bytes = 0;
    Slot slot_max;  // highest slot accepted in it
    Stamp stamp;
  };

  Log(Disk& disk, LogPlace place, LogOptions options);
  Result<void> write_frame(LogFrameKind kind, const std::vector<SharedBytes>& payload);
  Result<void> remove_covered(Height blocks_through);
  Result<void> rotate(std::uint64_t bytes_needed);
  // Returns the path of a file for the next segment, and sets its stamp.
  Result<std::string> take_file(SegmentHeader& header);
  Result<void> create_segment(std::uint64_t bytes, bool begins_log);
  Result<void> remove_segments_before(std::uint64_t begin);
  Result<void> quarantine_before(std::uint64_t begin);
  Result<std::vector<std::string>> segments_on_disk_before(std::uint64_t begin);
  Result<void> fail(const Error& error);
  void remember(const paxos::DurableRecord& record);

  Disk& disk_;
  LogPlace place_;
  LogOptions options_;
  std::unique_ptr<File> head_;  // the newest segment
  std::uint64_t head_offset_ = 0;
  std::vector<Segment> segments_;  // oldest first; the last one is the head
  std::vector<Segment> reusable_;  // trimmed, but still on disk under their names
  bool reuses_files_ = false;
  std::uint64_t next_sequence_ = 1;
  paxos::Ballot promised_;
  Slot complete_above_;
  Height blocks_through_;
  Height forgets_;                   // the newest mark
  std::uint64_t forgets_below_ = 0;  // the segment that it started
  bool spare_ready_ = false;
  bool failed_ = false;
  Error failure_;
  std::uint64_t last_write_bytes_ = 0;
};

// Creates and syncs a file of zeros at `path`, replacing an existing one, so that later writes
// neither run out of space nor change the file's metadata. Writes and syncs it in pieces, and calls
// `pace` before each piece with the bytes done. Leaves no file if it fails. May run in another
// thread.
Result<void> prepare_spare(Disk& disk, const std::string& path, std::uint64_t bytes,
                           const std::function<void(std::uint64_t done)>& pace = {});

}  // namespace paxledger::storage
