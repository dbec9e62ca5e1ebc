// Creates a cluster with the data of an earlier one. `recover` and `restore` share this.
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
#include "client/transport/client.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/leases/leases.hpp"
#include "network/config/configuration.hpp"
#include "network/config/restore_files.hpp"
#include "operations/backup/observer.hpp"
#include "operations/backup/restore/earlier_messages.hpp"

namespace paxledger::backup {

struct EarlierData {
  // `lease` is that of the entry, if it has one.
  using Put =
      std::function<Result<void>(const kv::Entry& entry, const std::optional<kv::Lease>& lease)>;

  Revision revision;  // The earlier cluster has reached at least this one.
  kv::Origin origin;
  ClusterTime time;              // The state is from this time of the earlier cluster.
  std::uint64_t keys = 0;        // The progress shows this total, unless it is 0.
  bool lower_revisions = false;  // New revisions may be lower, if they cannot be higher.
  bool is_in_place = false;      // The nodes' folders have it, and move to old_data_folder().
  bool accepts_loss =
      false;  // Topics may be left out, if the new revisions are below their numbers.
  EarlierMessages messages;
  // One of these is set. `copy` calls its argument for each key; `adopt` writes all data itself.
  std::function<Result<void>(const Put&)> copy;
  std::function<Result<void>(client::Client&)> adopt;
};

// Returns the revision at which the new cluster begins. Errors: configuration.
[[nodiscard]] Result<Revision> first_revision(const EarlierData& data);

// Writes the data to an empty cluster that runs. Errors: those of first_revision() and the writes.
[[nodiscard]] Result<void> write_earlier_data(client::Client& client, const EarlierData& data,
                                              const Observer& observer);

// Gives `old` a new random name, which it returns, and leaves the nodes of this machine running.
// Precondition: they do not run, and have no data but that in place. Errors: those of
// check_can_create(), io, those of the writes.
[[nodiscard]] Result<std::string> create_cluster(const config::Configuration& old,
                                                 const EarlierData& data, const Observer& observer);

// Changes nothing. Errors: configuration, if create_cluster() cannot change the name in this file,
// would mix two histories in a folder, or cannot go on with higher revisions.
[[nodiscard]] Result<void> check_can_create(const config::Configuration& configuration,
                                            const EarlierData& data);

// Returns whether it holds the settings of etcd fronts, or the record of their owner.
[[nodiscard]] inline bool is_front_entry(const kv::Entry& entry) {
  return entry.key.starts_with(kv::kFrontsPrefix) || entry.key.starts_with(kv::kOwnerPrefix);
}

// A key with a time to live gets a new one. Other leases end with their cluster: nobody
// could renew them.
[[nodiscard]] inline bool is_left_out(const kv::Entry& entry,
                                      const std::optional<kv::Lease>& lease) {
  return entry.lease != kNoLease && !(lease && lease->is_of_one_key);
}

}  // namespace paxledger::backup
