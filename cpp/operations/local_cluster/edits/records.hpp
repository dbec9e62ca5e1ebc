// What the running processes of a cluster were started with.
//
// Beside its NAME.pid, each node and each companion has a record NAME.settings:
//
//   record := "# process " pid LF "# of " hex(path of cluster.yaml) LF yaml
//
// `yaml` is a complete cluster.yaml (config::to_yaml), so a node or a client can read a record in
// place of a file that says something else by now. A process of a release before 0.6.0 has no
// record, and neither has one that was started on a full disk. `pid` stays that of the first
// process when a supervisor restarts it.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "network/config/settings.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

[[nodiscard]] std::filesystem::path record_file(std::filesystem::path pid_file);

// Returns the node whose pid file this is, if it is that of a node.
[[nodiscard]] std::optional<NodeId> node_of(const std::filesystem::path& pid_file);

// `pid` is 0 before the process exists. Errors: io.
[[nodiscard]] Result<void> write_record(const std::filesystem::path& pid_file,
                                        const config::Configuration& configuration, pid_t pid);

// Returns the keys in which `configuration` differs from what the process was started with, or
// nothing if that is unknown.
[[nodiscard]] std::optional<config::Keys> changes_since_start(
    const std::filesystem::path& pid_file, pid_t pid, const config::Configuration& configuration);

// Returns the nodes that have a pid file and a process or a supervisor, whether a file names them
// or not.
[[nodiscard]] std::vector<NodeId> started_nodes(const std::filesystem::path& data_dir);

// Returns the configuration of the node that has run longest, in the data folder of `file` or in an
// earlier one of the same file. Returns nothing if no node runs, or if that is unknown. No record
// has a secret, so the result gets that of `file`.
[[nodiscard]] std::optional<config::Configuration> running_configuration(
    const config::Configuration& file);

// Does the same for a file that cannot be read. That may name a user, so a client of a secured
// cluster must not use the result: it would act with the key of a node.
[[nodiscard]] std::optional<config::Configuration> running_configuration_of(
    const std::filesystem::path& file);

// Whether a node was last started for `file.file`. Other files may name the same data folder, such
// as the credentials of a user.
[[nodiscard]] bool was_started_for(const config::Configuration& file, NodeId node);

// Returns another data folder in which the nodes of this file have run. It looks beside the file,
// and beside the present folder.
[[nodiscard]] std::optional<std::filesystem::path> earlier_data_dir(
    const config::Configuration& file);

// Returns the configuration with which a node was started last, if it is known.
[[nodiscard]] std::optional<config::Configuration> last_configuration(
    const config::Configuration& file, NodeId node);

// Whether `configuration.file` says the same as `configuration` now.
[[nodiscard]] bool matches_its_file(const config::Configuration& configuration);

// Returns a file from which a client gets this configuration: its own, or else a record. A user's
// credentials are never replaced, because a client of a record acts with the key of a node.
[[nodiscard]] std::filesystem::path file_for_clients(const config::Configuration& configuration);

}  // namespace paxledger::local_cluster
