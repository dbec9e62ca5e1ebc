// The upkeep of a data directory: all that a node does with its files beside appending to them.
//
// It writes snapshots, compresses and prunes old blocks, scrubs all files, and fills holes. A hole
// is a range of the history that the node should keep and cannot read, because a file is damaged or
// because the node is new. The node votes and serves meanwhile (docs/internals/upkeep.md).
//
// The upkeep has no thread, socket or clock of its own. It decides, and hands bounded jobs to its
// Host. So the simulator runs the same code as a node.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "disk/history/past_keys.hpp"
#include "disk/history/reader.hpp"
#include "disk/history/store.hpp"
#include "disk/storage/recovery/verify.hpp"
#include "disk/upkeep/host.hpp"
#include "disk/upkeep/inputs.hpp"

namespace paxledger::upkeep {

// Guarantees:
//  1. Only pruning removes a block that can be read. A repair syncs the replacement first.
//  2. A fetched block is stored only if its chain ends at a hash that the node trusts.
//  3. Of the blocks below a prune mark, it stores only the values that the base needs.
//  4. A read that meets a hole fails with `repairing`. Only if all peers have pruned what the hole
//     lacks, a question about the past gets the same answer as there: `pruned`.
//  5. No pruning removes a kept message, and the node fills all holes that may have one.
// All calls come from the one thread that uses the block store.
class Upkeep {
 public:
  // Precondition: `history` ends with the last block of the store
  // (disk/upkeep/history_recovery.hpp).
  Upkeep(Host& host, Stores stores, history::Store history, Options options);
  ~Upkeep();

  // Tests call this after each step. It reads no file.
  void check_invariants() const;

  // --- inputs
  // Call it at the start, after each SnapshotsChanged, and at least once in Options::tick.
  void tick(Situation situation);
  // Call it for each block that was appended, before any other function. Errors: io.
  Result<void> add(kv::BlockRecord record);
  void receive(NodeId from, const paxos::UpkeepMessage& message);
  // Precondition: the blocks of this state were appended, unless they wait for room.
  void offer_state(const history::State& state);
  // Answers by SnapshotsChanged. Precondition: the blocks of the copy were appended.
  // Errors: io; disk_full, after which the call must be repeated.
  Result<void> write_snapshot(const engine::StateCopy& copy);
  // Reads all files at full speed, and has the damage repaired. Waiting requests share one run.
  using Verified = std::function<void(const Result<storage::VerifyReport>&)>;
  void verify(Verified verified);
  void note_backup(Timestamp time);
  // Keeps the blocks of all messages that a snapshot of the node keeps now, or a later state does.
  // A backup calls it with each read. messages/pins.hpp says how long that lasts.
  void hold_pin();

  // --- reads; each has the damage repaired that it meets
  // As BlockStore::read(). Errors: pruned; repairing (a hole); io.
  Result<std::vector<SharedBytes>> read_blocks(Height first, std::size_t bytes_max);
  // Returns the outcomes of `count` blocks from `first` on. Those that no node has are empty.
  // Errors: repairing.
  Result<std::vector<SharedBytes>> read_outcomes(Height first, std::size_t count);
  // Runs `work` with a reader that has all changes up to `revision`. Errors: those of `work`, with
  // `repairing` in place of `damaged` and `io`.
  Result<void> read_history(Revision revision,
                            const std::function<Result<void>(history::Reader&)>& work);

  // Where the history of the node begins, also if it has not copied that block yet.
  [[nodiscard]] Height first_block() const;
  [[nodiscard]] const history::Store& history() const;

 private:
  struct Chores;
  std::unique_ptr<Chores> chores_;
};

}  // namespace paxledger::upkeep
