// The data directory of a node. One process uses it at a time.
//
//   <dir>/identity     cluster and node (below)
//   <dir>/lock         flock(2) of the running process; holds its pid
//   <dir>/log/         the write-ahead log (disk/storage/log/log_format.hpp)
//   <dir>/blocks/      the chain (disk/storage/blocks/block_file.hpp)
//   <dir>/snapshots/   the state at recent checkpoints (disk/storage/snapshots/snapshot_file.hpp)
//   <dir>/history/     outcomes, and an index of the changes of keys (disk/history/segment.hpp)
//   <dir>/quarantine/  damaged or diverged files, never read again
//   <dir>/detached/    blocks behind damage, during a repair
//                      (disk/storage/blocks/detached_blocks.hpp)
//   <dir>/lost/        blocks that the majority lacks (disk/storage/recovery/lost_blocks.hpp)
//   <dir>/sightings    from format 4 on: its peers' log positions (disk/storage/sightings_file.hpp)
//   <dir>/N.pruned     empty; the node has carried out the `prune` of block N
//
//   identity := "paxledger-data-directory " decimal LF     format: 2 + the cluster version
//               "cluster-id " hex[16] LF
//               "cluster-name " bytes LF            control characters and '\' as \xNN
//               "node " decimal LF
//               "incarnation " hex[16] LF
//               "founders " { decimal SP }* LF       if the node founds the cluster: all its nodes
//               "state " ( "initialising" | "ready" ) LF
//               "crc32c " hex[8] LF                  over all bytes of the lines before
//
// The identity is replaced atomically: written as identity.new, synced, renamed, directory synced.
// Its state is `ready` once the first log segment exists. Otherwise this incarnation never ran, and
// its initialization is repeated.
//
// A node whose log or identity is lost may have forgotten votes. It becomes a new incarnation,
// which votes once the leader has made it a voter (docs/decisions/0025), and keeps its blocks.
//
// `paxledger up` writes a file <dir>.never-started for each node of a new cluster. It proves that
// the node never voted, in contrast to one that lost its disk (docs/decisions/0014). The node
// removes it, durably, before it writes its first identity.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "disk/storage/disk/disk.hpp"
#include "disk/storage/notice.hpp"

namespace paxledger::storage {

// The highest cluster version whose directories this program opens.
inline constexpr Version kDirectoryVersionMax{6};

[[nodiscard]] constexpr unsigned directory_format_of(Version version) {
  return version.value() + 2;
}

enum class OpenMode : std::uint8_t {
  open,        // without never_started(), an empty directory becomes that of a new incarnation
  initialise,  // founds a new cluster; fails unless the directory is missing or empty
};

// The parts of a data directory.
struct DirectoryPaths {
  std::string root;
  [[nodiscard]] std::string identity() const { return root + "/identity"; }
  [[nodiscard]] std::string lock() const { return root + "/lock"; }
  [[nodiscard]] std::string log() const { return root + "/log"; }
  [[nodiscard]] std::string blocks() const { return root + "/blocks"; }
  [[nodiscard]] std::string snapshots() const { return root + "/snapshots"; }
  [[nodiscard]] std::string history() const { return root + "/history"; }
  [[nodiscard]] std::string quarantine() const { return root + "/quarantine"; }
  [[nodiscard]] std::string detached() const { return root + "/detached"; }
  [[nodiscard]] std::string lost() const { return root + "/lost"; }
  [[nodiscard]] std::string sightings() const { return root + "/sightings"; }
  [[nodiscard]] std::string never_started() const { return root + ".never-started"; }
};

// The content of the file never_started(). A node that finds it has never voted, and founds the
// cluster.
[[nodiscard]] std::string never_started_text(NodeId node, std::string_view cluster_name);

struct Identity {
  enum class State : std::uint8_t { initialising, ready };
  ClusterId cluster;
  std::string cluster_name;
  NodeId node;
  Incarnation incarnation;
  std::vector<NodeId> founders;  // rising; empty if this node does not found the cluster
  State state = State::ready;
  Version version = kFirstVersion;  // programs below it refuse the directory
  bool operator==(const Identity&) const = default;
};

[[nodiscard]] std::string encode_identity(const Identity& identity);
// Errors: damaged; configuration (another format). The message does not name the file.
[[nodiscard]] Result<Identity> decode_identity(std::string_view data);

// Invariants:
//  1. While a DataDirectory exists, this process holds the lock, and the identity on disk is
//     identity().
//  2. <dir>.never-started and an identity never exist together.
class DataDirectory {
 public:
  // A new directory gets the identity `wanted`, whose incarnation is a random number. Only a
  // founder keeps `wanted.founders`. Errors: configuration (empty, not empty, of another cluster or
  // node, other format, in use by another process), io.
  static Result<DataDirectory> open(Disk& disk, const std::string& root, const Identity& wanted,
                                    OpenMode mode);

  // Locks the directory of a stopped node and reads its identity. Changes nothing. Errors: damaged,
  // configuration (no such directory, no identity, other format, in use), io.
  static Result<DataDirectory> inspect(Disk& disk, const std::string& root);

  [[nodiscard]] const DirectoryPaths& paths() const { return paths_; }
  [[nodiscard]] const Identity& identity() const { return identity_; }
  [[nodiscard]] const std::vector<Notice>& notices() const { return notices_; }

  // The log is lost: this node becomes the incarnation `fresh`. Durable before the new log begins.
  Result<void> renew(Disk& disk, Incarnation fresh);
  // Durable. May be repeated after disk_full.
  Result<void> raise_version(Disk& disk, Version version);
  // Call it once the first log segment is durable.
  Result<void> mark_ready(Disk& disk);

 private:
  DataDirectory() = default;
  Result<void> adopt(Disk& disk, const Identity& wanted, OpenMode mode);
  Result<void> adopt_without_identity(Disk& disk, Identity wanted, OpenMode mode);
  Result<void> quarantine_identity(Disk& disk);
  Result<void> create(Disk& disk, const Identity& identity);
  [[nodiscard]] Result<bool> has_never_started(Disk& disk, const Identity& wanted) const;
  Result<void> remove_never_started(Disk& disk);

  DirectoryPaths paths_;
  Identity identity_;
  std::unique_ptr<FileLock> lock_;
  std::vector<Notice> notices_;
};

}  // namespace paxledger::storage
