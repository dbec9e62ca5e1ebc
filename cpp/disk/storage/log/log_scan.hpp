// Reads a log without changing it, and finds damage.
//
// Frame k + 1 is written only after the sync of frame k returned. So if frame k is the first one
// that is not intact (docs/decisions/0003):
//
//  1. An intact frame, segment name or seal with a sequence above k proves that k was acknowledged:
//     damage.
//  2. Otherwise k is the last frame. If one of its sectors has no mark, that sector was never
//     completely written, so the sync did not return: a torn tail, which promised nothing.
//  3. Otherwise every sector was written, and the contents are wrong: damage.
//
// Bytes that are not zero where nothing was ever written are harmless: reported, and overwritten.
// In a reused file, a sector without the segment's mark counts as zeros, unless it begins a frame.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/log/log_format.hpp"
#include "disk/storage/notice.hpp"
#include "network/wire/log/log_record.hpp"

namespace paxledger::storage {

// Where a log is, and whose it is.
struct LogPlace {
  std::string directory;   // exists
  std::string quarantine;  // exists
  ClusterId cluster;
  NodeId node;
};

// What a log says.
struct LogReport {
  // Acknowledged records are damaged or missing. `damage` names file, offset and slots. Nothing
  // else of the log can be relied on: `state` is empty.
  bool lost = false;
  std::string damage;
  paxos::DurableState state;
  // Acceptances above this slot are all in `state`; those at or below it may have been trimmed.
  Slot complete_above;
  // Blocks up to this height were synced. A lower bound if `lost`.
  Height blocks_through;
  std::vector<Notice> notices;
};

struct LogDamage {
  std::string file;
  std::uint64_t offset = 0;
  std::string text;  // names file and offset as well
};

struct ScannedSegment {
  std::uint64_t first = 0;
  std::uint64_t bytes = 0;
  std::uint64_t end = 0;  // of its last intact frame
  Slot slot_max;
  Stamp stamp;
  bool begins_log = false;
  // Unused space that is not zero; nothing if `dirty_bytes` is 0.
  std::uint64_t dirty_offset = 0;
  std::uint64_t dirty_bytes = 0;
  bool sealed = false;
};

struct LogScan {
  LogReport report;                // report.lost == !damages.empty()
  std::vector<LogDamage> damages;  // at most the first one of each segment, and missing segments
  // The rest is complete only if there is no damage.
  std::vector<ScannedSegment> segments;  // oldest first
  std::uint64_t next_sequence = 1;
  // The last frame as it should be on disk, and its offset in the last segment.
  std::string last_frame;
  std::uint64_t last_frame_offset = 0;
};

// Errors: io; configuration (newer format). Damage is not an error.
[[nodiscard]] Result<LogScan> scan_log(Disk& disk, const LogPlace& place);

}  // namespace paxledger::storage
