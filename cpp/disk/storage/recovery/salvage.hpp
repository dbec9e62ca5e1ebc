// Reads what is left of one chain in several data directories, for `paxledger recover`.
//
// Each directory may be damaged in another place, and a node may have moved intact files to
// detached/ or quarantine/. So a Salvage takes each block from any file that has it. It takes no
// lock and changes nothing.
//
// A node also quarantines a history that the majority has rejected. It writes a lost file then
// (lost_blocks.hpp), so the quarantine of a directory with such a file is left out.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/recovery/recovery.hpp"

namespace paxledger::storage {

class Salvage {
 public:
  struct Snapshot {
    std::string path;
    Height height;
    bool is_quarantined = false;
  };

  // Lists the files. Where chains differ, an earlier one of `roots` is preferred. Errors: io.
  static Result<Salvage> open(Disk& disk, const std::vector<std::string>& roots, ClusterId cluster);

  // The newest comes first. None of them has been checked.
  [[nodiscard]] const std::vector<Snapshot>& snapshots() const { return snapshots_; }

  // Passes the blocks above `height` to `consume` in order, until no file has the next one.
  // `consume` must refuse a block that does not link; it is then offered the other copies.
  void follow(Height height, const BlockConsumer& consume);

  // The files that have been seen so far show that at least the blocks up to this one existed.
  [[nodiscard]] Height known_through() const { return known_through_; }
  // Says which files were left out, and why.
  [[nodiscard]] const std::set<std::string>& warnings() const { return warnings_; }

 private:
  struct Source {
    std::string path;
    Height first;
    std::optional<Height> end;  // The file has no block from this height on.
  };

  Salvage(Disk& disk, ClusterId cluster) : disk_(&disk), cluster_(cluster) {}

  Result<void> add_directory(const DirectoryPaths& paths);
  Result<void> add_quarantine(const DirectoryPaths& paths);
  void add_file(const std::string& folder, const std::string& name, bool is_quarantined);
  bool advance(Source& source, Height& height, const BlockConsumer& consume);
  Result<void> read_source(Source& source, Height& height, const BlockConsumer& consume);

  Disk* disk_;
  ClusterId cluster_;
  std::vector<Snapshot> snapshots_;
  std::vector<Source> sources_;  // The sources in a quarantine come last.
  Height known_through_;
  std::set<std::string> warnings_;
};

}  // namespace paxledger::storage
