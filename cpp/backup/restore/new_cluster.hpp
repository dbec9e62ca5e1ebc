// Founds a cluster with the data of an earlier one: what `recover` and `restore` share.
//
// While the data is written, the nodes run from cluster.yaml.incomplete, and end with this process.
// They serve only clients that know the new name, and allow more data than their limit.
// That file replaces cluster.yaml in the last step. So after an interruption nothing serves a part
// of the data: commands see the file, and paxledgerd refuses the data of another cluster.
// After an error, every step is taken back.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "cli/terminal.hpp"
#include "client/transport/client.hpp"
#include "config/configuration.hpp"
#include "config/restore_files.hpp"
#include "kv/commands/origin.hpp"
#include "kv/leases/leases.hpp"

namespace paxledger::cli {

struct EarlierData {
  // `lease` is that of the entry, if it has one.
  using Put =
      std::function<Result<void>(const kv::Entry& entry, const std::optional<kv::Lease>& lease)>;

  Revision revision;  // the newest that is known
  kv::Origin origin;
  std::uint64_t keys = 0;        // to show progress; 0: unknown
  bool lower_revisions = false;  // new ones may be lower, if they cannot be higher
  bool is_in_place = false;      // in the folders of this machine's nodes: see old_data_folder()
  std::function<Result<void>(const Put&)> copy;        // calls its argument for each key
  std::function<Result<void>(client::Client&)> adopt;  // instead: fills the cluster by itself
};

inline constexpr const char* kLowerRevisionsHelp =
    "If the old revisions are too high to be exceeded, begin below them";

// At which the new cluster begins. Errors: configuration.
[[nodiscard]] Result<Revision> first_revision(const EarlierData& data);

// Gives `old` a new random name, which it returns, and leaves the nodes of this machine running.
// Precondition: they do not run, and have no data but that in place. Errors: those of
// check_can_found(), io, those of the writes.
[[nodiscard]] Result<std::string> found_cluster(const config::Configuration& old,
                                                const EarlierData& data);

// Changes nothing. Errors: configuration, if found_cluster() cannot change the name in this file,
// would mix two histories in a folder, or cannot go on with higher revisions.
[[nodiscard]] Result<void> check_can_found(const config::Configuration& configuration,
                                           const EarlierData& data);

// Returns whether it holds the settings of etcd fronts, or the record of their owner.
[[nodiscard]] inline bool is_of_fronts(const kv::Entry& entry) {
  return entry.key.starts_with(kv::kFrontsPrefix) || entry.key.starts_with(kv::kOwnerPrefix);
}

// A key with a time to live gets all of it again. Other leases end with their cluster: nobody
// could renew them.
[[nodiscard]] inline bool is_left_out(const kv::Entry& entry,
                                      const std::optional<kv::Lease>& lease) {
  return entry.lease != kNoLease && !(lease && lease->is_of_one_key);
}
// Adds the number of such keys to the result, unless it is 0.
void mention_leased_keys(std::uint64_t count, Json& json, std::string& text);

}  // namespace paxledger::cli
