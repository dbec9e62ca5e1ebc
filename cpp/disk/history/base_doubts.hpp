// What is known to be wrong with the base. The file exists only while something is.
//
//   file  := <dir>/history/base.doubts
//            "PXLD" 1:u32 flags:u8 revision:u64*              followed by its CRC32C
//   flags := 1 if is_incomplete, plus 2 if has_lost_values, plus 4 if is_all_unconfirmed
#pragma once

#include <set>
#include <string>

#include "base/ids.hpp"
#include "disk/storage/disk/disk.hpp"

namespace paxledger::history {

struct BaseDoubts {
  bool is_incomplete = false;       // The base lacks values that a silent peer may have.
  bool has_lost_values = false;     // Damage took values from the base, and no peer has them.
  bool is_all_unconfirmed = false;  // The list below was lost.
  std::set<Revision> unconfirmed;   // The values of these revisions came from less than a majority.

  [[nodiscard]] bool is_unconfirmed(Revision revision) const {
    return is_all_unconfirmed || unconfirmed.contains(revision);
  }
  [[nodiscard]] bool has_unconfirmed() const { return is_all_unconfirmed || !unconfirmed.empty(); }
  void add(const BaseDoubts& other);
  bool operator==(const BaseDoubts&) const = default;
};

// A damaged file puts everything in doubt. Errors: io.
Result<BaseDoubts> read_base_doubts(storage::Disk& disk, const std::string& directory);
// Replaces or removes the file, atomically and durably. Errors: io, disk_full.
Result<void> write_base_doubts(storage::Disk& disk, const std::string& directory,
                               const BaseDoubts& doubts);

}  // namespace paxledger::history
