// Reads some keys from a backup, so that they can go back into a running cluster.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/changes/moment.hpp"
#include "core/kv/entry.hpp"
#include "core/kv/key_range.hpp"
#include "operations/backup/observer.hpp"

namespace paxledger::backup {

struct KeysQuery {
  std::string file;       // of `backup` or `backup --history`, or a snapshot of etcd
  std::string keys_file;  // a cluster.pub, whose nodes must have signed the backup; or empty
  kv::Moment moment;      // The present means the end of the backup. Any other needs a history.
  kv::KeyRange range;
  std::function<bool(std::string_view key)> selects;  // empty: the whole range
};

struct BackupKeys {
  Revision revision;                // in the cluster that the backup was made of
  std::vector<kv::ScanItem> items;  // by rising keys, without system keys
};

// Verifies the whole file. It refuses a whole second within which selected keys have changed.
// Errors: io; unverified; configuration (the file has no history, or no signatures); pruned;
// bad_request (a future time, or a revision after the end).
[[nodiscard]] Result<BackupKeys> read_backup_keys(const KeysQuery& query, const Observer& observer);

}  // namespace paxledger::backup
