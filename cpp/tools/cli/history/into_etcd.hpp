// --into-etcd, for all commands that undo.
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "tools/cli/commands.hpp"
#include "undo/planner.hpp"

namespace paxledger::cli {

// Adds --into-etcd, and the options that need it.
void add_into_etcd_options(Command& command, undo::Options& options);
// Adds --force. Precondition: the command has --backup and --into-etcd.
arguments::Option& add_force_option(Command& command, undo::Options& options);

// Tells whether the undo needs a cluster of Paxledger. With a backup, it needs one only to learn
// from it where etcd is.
[[nodiscard]] bool needs_cluster(const CommonOptions& common, const undo::Options& options,
                                 const std::string& backup);

// `backup` is the file of --backup, or empty. The connection is empty if no cluster is needed. It
// then names the etcd at once.
[[nodiscard]] Result<std::shared_ptr<undo::Planner>> open_planner(const Connection& connection,
                                                                  const undo::Options& options,
                                                                  const std::string& backup,
                                                                  std::string own_key,
                                                                  const std::stop_token& stop = {});

// Returns the reader of --backup. `keys_file` is that of --keys.
[[nodiscard]] undo::ReadBackup backup_reader(const std::string& file, const std::string& keys_file,
                                             const kv::Moment& moment);

// For a dry run, the warnings include a lack of room, which otherwise is an error.
[[nodiscard]] std::vector<std::string> warnings_to_show(const undo::Remarks& plan, bool is_dry_run);
// After the last write, this says if etcd has raised its alarm; also in the "warnings" of `json`.
void warn_of_alarm(const undo::Destination& destination, Json& json);

// Returns a sentence for the question before the writes, or an empty text.
[[nodiscard]] std::string destination_sentence(const undo::Destination& destination);

}  // namespace paxledger::cli
