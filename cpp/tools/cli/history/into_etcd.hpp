// --into-etcd, for all commands that undo.
#pragma once

#include <memory>
#include <stop_token>
#include <string>

#include "tools/cli/commands.hpp"
#include "tools/undo/destination.hpp"

namespace paxledger::cli {

// Adds --into-etcd, and the options that need it.
void add_into_etcd_options(Command& command, undo::Options& options);
// Adds --force. Precondition: the command has --backup and --into-etcd.
void add_other_kubernetes_option(Command& command, undo::Options& options);

// Tells whether the undo needs a cluster of Paxledger. With a backup, it needs one only to learn
// from it where etcd is.
[[nodiscard]] bool needs_cluster(const CommonOptions& common, const undo::Options& options,
                                 const std::string& backup);

// The connection is empty if no cluster is needed. It then names the etcd at once.
[[nodiscard]] Result<std::shared_ptr<undo::Destination>> open_destination(
    const Connection& connection, const undo::Options& options, std::string own_key,
    std::stop_token stop = {});

// Returns a sentence for the question before the writes, or an empty text.
[[nodiscard]] std::string destination_sentence(const undo::Destination& destination);

// Returns the warning for so many encrypted values of a backup.
[[nodiscard]] std::string old_key_warning(std::size_t count);

}  // namespace paxledger::cli
