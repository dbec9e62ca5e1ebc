// The folder of one journal: how it is made, locked, and found again after its front has ended.
//
// Its name is a number that is higher than that of every folder beside it. A process holds flock(2)
// on the folder for as long as it uses the journal, so a folder without a lock has no owner.
#pragma once

#include <deque>
#include <filesystem>
#include <optional>
#include <vector>

#include "base/os/descriptor.hpp"
#include "servers/zeromq/journal/format.hpp"

namespace paxledger::zeromq {

struct JournalSegment {
  std::uint64_t first = 0;  // the index of its first message
  std::uint64_t size = 0;   // in bytes
};

struct JournalFolder {
  // Makes a new folder in `root`, and `root` itself if only that is missing. Errors: io.
  [[nodiscard]] static Result<JournalFolder> create(const std::filesystem::path& root,
                                                    const JournalEntry& entry);
  // Returns the numbered folders in `root`, the oldest first.
  [[nodiscard]] static std::vector<std::filesystem::path> list(const std::filesystem::path& root);

  [[nodiscard]] std::filesystem::path file_of(const JournalSegment& segment) const {
    return path / segment_name(segment.first);
  }

  std::filesystem::path path;
  os::Descriptor lock;
};

// What a front has left behind.
struct JournalRemains {
  // Locks the folder, and cuts off a torn write at its end. Returns nothing if the folder has an
  // owner, or if it had no segment and is now removed. Errors: io; the folder then stays as it is.
  [[nodiscard]] static Result<std::optional<JournalRemains>> take(
      const std::filesystem::path& path);

  JournalFolder folder;
  JournalEntry entry;
  std::deque<JournalSegment> segments;
  std::uint64_t confirmed = 0;     // The cluster may have confirmed more.
  std::uint64_t end = 0;           // the index after the last message
  std::optional<Timestamp> since;  // of the first record
};

// Returns the error of a system call that has just failed.
[[nodiscard]] Error journal_error(std::string_view action, const std::filesystem::path& path);

}  // namespace paxledger::zeromq
