// Reads the revisions that etcd still has, so that a new mirror can undo them
// (docs/decisions/0113).
//
// Kubernetes compacts them within minutes, so they are read before the listing of all keys, which
// can take as long. The state before them consists of the listed keys that they did not change, and
// of the values that they replaced.
//
// For a watch, etcd loads all changes from its start to the present, and nothing tells their size
// beforehand. So the reader goes back in short steps, until the changes exceed a budget.
//
// Invariants:
//  1. `events_` has every change above first(), up to the newest revision, and each one fits.
//  2. After read(), `replaced_` has the entries at first() of all keys that those changes touch.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "etcd/client/client.hpp"
#include "network/config/mirror_settings.hpp"
#include "servers/mirror/revision_sorter.hpp"
#include "servers/mirror/revision_writer.hpp"

namespace paxledger::mirror {

// Returns the oldest revision whose state etcd has. Precondition: etcd has reached `newest`.
// Errors: pruned, if it has compacted even that; those of the client.
[[nodiscard]] Result<Revision> find_oldest_revision(etcd::Client& etcd, Revision newest);

// Errors of all functions: io, for the temporary files.
class RecentRevisions {
 public:
  static constexpr std::uint64_t kBudgetBytes = 32 << 20;  // of the changes that etcd loads
  static constexpr std::uint64_t kStepRevisionsMax = 100;
  static constexpr int kStepsMax = 100;

  RecentRevisions(config::DiskReserve reserve, Revision newest)
      : reserve_(reserve), newest_(newest), first_(newest), events_(reserve) {}

  // Goes back as far as `since` says, but not beyond what etcd has, or a key that a mirror cannot
  // hold. Precondition: the client keeps its connection. Errors: those of the client.
  Result<void> read(etcd::Client& etcd, const config::MirrorStart& since);
  // Gives up all revisions, so that first() is the newest.
  void clear();

  [[nodiscard]] bool is_empty() const { return first_ == newest_; }
  // Returns the revision of the state before them.
  [[nodiscard]] Revision first() const { return first_; }
  [[nodiscard]] std::uint64_t disk_bytes() const;
  // Returns how much more memory than the newest state a node needs for the largest one.
  [[nodiscard]] std::uint64_t extra_memory_bytes() const { return extra_memory_bytes_; }

  Result<void> visit_replaced(const RevisionSorter::Visitor& visit);
  // Precondition: the writer has sent first().
  Result<void> write(RevisionWriter& writer);

 private:
  struct ChangedKey {
    Revision first_change;
    bool existed = false;            // at first()
    std::uint64_t memory_bytes = 0;  // of its entry in a node, in the state that is being measured
  };
  using ChangedKeys = std::map<std::string, ChangedKey, std::less<>>;

  Result<void> step_back(etcd::Client& etcd);
  // Reads the revisions above `after` up to first(). Returns the bytes of the largest.
  Result<std::uint64_t> read_back_to(etcd::Client& etcd, Revision after, Duration silence_max);
  Result<void> read_replaced(etcd::Client& etcd);
  Result<void> measure_memory(ChangedKeys& keys);
  Result<void> visit_events(const RevisionSorter::Visitor& visit);
  // Says that the mirror cannot begin below this revision.
  void raise_floor(Revision revision);
  // Turns a compaction that has overtaken the reader into a higher floor.
  Result<void> survive_compaction(etcd::Client& etcd, const Error& error, Revision wanted);

  config::DiskReserve reserve_;
  Revision newest_;
  Revision first_;
  Revision floor_;
  std::uint64_t loaded_bytes_ = 0;  // what etcd holds for a watch from first()
  std::uint64_t extra_memory_bytes_ = 0;
  RevisionSorter events_;
  std::optional<RevisionSorter> replaced_;
};

}  // namespace paxledger::mirror
