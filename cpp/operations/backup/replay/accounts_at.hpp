// Finds the users, and the settings of etcd fronts, that a restore to a past moment gets.
//
// Settings take no revision, so one revision may have seen many. The restore takes those from just
// before the next revision. It never turns authentication off: it keeps the last settings of the
// revision that had it on, or else takes those of the backup's end if they have it on.
#pragma once

#include <string_view>

#include "base/result.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/tree/tree.hpp"
#include "core/ledger/block.hpp"
#include "operations/backup/observer.hpp"

namespace paxledger::backup {

class AccountsAt {
 public:
  // `first` is the state before the first block.
  AccountsAt(Revision wanted, const kv::Tree& first);

  // Takes each block of the backup, with its encoded outcomes.
  [[nodiscard]] Result<void> follow(const ledger::Block& block, std::string_view outcomes);

  // Replaces the settings in `state`, which is that of the revision.
  void write_into(kv::Tree& state) const;

 private:
  void apply(const kv::Command& command, Revision revision);

  Revision wanted_;
  kv::Tree settings_;
};

// Removes from `state` the users that `last`, the state at the backup's end, lacks. Fronts that
// have authentication on only in `last` get its settings.
void keep_later_protection(kv::Tree& state, const kv::Tree& last, const Observer& observer);

}  // namespace paxledger::backup
