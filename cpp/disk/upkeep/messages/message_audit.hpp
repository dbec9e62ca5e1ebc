// What `verify` checks about messages, beyond the hashes of their blocks:
//
//  1. Each run that the state keeps names messages of its list.
//  2. A kv::Carry has the bytes of the old place that it names, if that block is still there.
//
// It reads the block files by itself, so it works in a job, and on the files of a stopped node.
#pragma once

#include <map>
#include <vector>

#include "core/kv/runs/message_loader.hpp"
#include "core/kv/tree/tree.hpp"
#include "disk/storage/blocks/block_survey.hpp"
#include "disk/storage/recovery/block_recovery.hpp"

namespace paxledger::upkeep {

class MessageAudit {
 public:
  // Passes all runs of the state.
  MessageAudit(storage::Disk& disk, storage::BlockPlace place, const kv::Tree& state);
  MessageAudit(const MessageAudit&) = delete;
  MessageAudit& operator=(const MessageAudit&) = delete;

  // It is fastest for consecutive blocks. Errors: damaged, with the first problem of the block.
  Result<void> check(const ledger::Block& block);
  // Counts the kept messages in the blocks below `first`.
  [[nodiscard]] std::uint64_t count_below(Height first) const;

 private:
  struct KeptRun {
    std::string_view list;
    kv::Run run;
  };

  void open_window(std::uint64_t window);
  Result<void> check_runs(const ledger::Block& block);
  Result<void> check_carry(std::string_view command);
  Result<SharedBytes> read_ops(Height height);

  storage::Disk& disk_;
  const storage::BlockPlace place_;
  const kv::Tree pages_;
  // The heights are cut into windows, and only the runs of one window are decoded at a time.
  std::multimap<std::uint64_t, std::string_view> page_keys_;  // by each window that has their runs
  std::uint64_t window_ = UINT64_MAX;
  std::multimap<Height, KeptRun> runs_;
  std::vector<Height> firsts_;                  // of the block files, once a carry needs them
  std::map<Height, storage::BlockFile> files_;  // those that were surveyed
  kv::MessageLoader old_places_{[this](Height height) { return read_ops(height); }};
};

}  // namespace paxledger::upkeep
