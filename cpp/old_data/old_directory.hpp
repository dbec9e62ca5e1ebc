// Reads data directories of format 1. Their block files are those of
// disk/storage/blocks/block_file.hpp.
//
//   identity := "paxledger-data-directory 1" LF
//               "cluster-id " hex[16] LF  "cluster-name " bytes LF  "node " decimal LF
//               "state " ( "initialising" | "rejoining" | "ready" ) LF
//               "crc32c " hex[8] LF
//
// An upgrade adds two forms (old_data/upgrade.hpp). Format 2 with the state "upgrading" is a fence,
// which every program refuses. Node 0 is the history of the whole cluster, and has no log.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "disk/storage/blocks/block_file.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "old_data/old_block.hpp"

namespace paxledger::old_data {

struct OldIdentity {
  ClusterId cluster;
  NodeId node;
  bool is_ready = true;
  bool is_fence = false;
};

// Nothing if it is missing, damaged, or of another format.
[[nodiscard]] std::optional<OldIdentity> read_old_identity(storage::Disk& disk,
                                                           const std::string& root);
// Precondition: the name needs no escapes.
[[nodiscard]] std::string encode_old_identity(const std::string& cluster, NodeId node,
                                              bool is_fence);

// By its identity, or without an intact one by its log and blocks. A fence counts.
[[nodiscard]] bool is_old_directory(storage::Disk& disk, const std::string& root);

// Reads the blocks of a directory in order, up to the first one that is not intact.
class OldChainReader {
 public:
  OldChainReader(storage::Disk& disk, const std::string& root, ClusterId cluster);

  // Nothing at the end, or at a problem.
  std::optional<ledger::Block> next();

  OldHead head;
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::optional<storage::Problem> problem;
  bool is_torn = false;        // the problem may be a write that never completed
  bool is_unreadable = false;  // the problem is an error of the system

 private:
  Result<void> open_next_file();
  Result<std::optional<ledger::Block>> read_next();

  storage::Disk* disk_;
  std::string directory_;
  ClusterId cluster_;
  std::optional<std::vector<Height>> firsts_;  // of the files
  std::string path_;
  std::uint64_t offset_ = 0;
  std::unique_ptr<storage::File> file_;
  std::unique_ptr<storage::FrameReader> frames_;
};

// As storage::verify_directory, but it ends at the first damaged block. Errors: configuration (in
// use, or being upgraded), io.
[[nodiscard]] Result<storage::VerifyReport> verify_old_directory(storage::Disk& disk,
                                                                 const std::string& root);

// Passes each block of an upgraded cluster's old chain to `visit`, with_current_commands(), and
// returns the height. Errors: configuration (there is none), damaged, io, those of `visit`.
[[nodiscard]] Result<Height> read_old_history(storage::Disk& disk, const std::string& data_dir,
                                              const storage::BlockConsumer& visit);

// The folder for the old files, in a data directory and in that of a node.
inline constexpr const char* kOldFolder = "/format-1";

}  // namespace paxledger::old_data
