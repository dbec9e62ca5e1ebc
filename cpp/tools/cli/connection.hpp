// The nodes that a command asks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "client/proofs/verifier.hpp"
#include "client/transport/client.hpp"
#include "client/transport/node_status.hpp"
#include "network/config/configuration.hpp"
#include "operations/admin/connection.hpp"
#include "operations/local_cluster/local_cluster.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// Adds what only the command line needs.
struct Connection : admin::Connection {
  // Returns {"endpoint": …, "node": …}. Without a configuration, the node is left out.
  [[nodiscard]] Json identity(std::size_t endpoint) const;

  // Returns the file in which verifier() remembers keys and a checkpoint. Errors: configuration.
  [[nodiscard]] Result<std::filesystem::path> trust_file() const;
  // Remembers keys and checkpoint between runs. `keys_file` is a cluster.pub, or empty for the
  // remembered keys. Errors: configuration, io.
  [[nodiscard]] Result<std::shared_ptr<client::Verifier>> verifier(
      const std::string& keys_file) const;
};

// Connects to the cluster that -f or --endpoint names. After an edit of the file, that is the nodes
// as they run, with a warning if the file cannot reach them. Errors: configuration, io.
[[nodiscard]] Result<Connection> connect(const CommonOptions& options);

// Prints a warning, unless this command has printed it already.
void warn_once(const std::string& text);

using admin::no_answer_reason;
using admin::status_in;

// Errors: configuration, if -f is a pipe.
[[nodiscard]] Result<void> check_is_file(const CommonOptions& options);

// Returns the cluster of -f as processes of this machine; progress goes to standard error. Errors:
// configuration, io.
[[nodiscard]] Result<std::unique_ptr<local_cluster::LocalCluster>> local_cluster(
    const CommonOptions& options, bool may_start_empty = false);
// Does the same with the nodes that connect() reaches, for commands that apply no edit.
[[nodiscard]] Result<std::unique_ptr<local_cluster::LocalCluster>> cluster_in_use(
    const CommonOptions& options);
// Does the same for `down`, which also works with a mistake in the file of a secured cluster.
[[nodiscard]] Result<std::unique_ptr<local_cluster::LocalCluster>> cluster_to_stop(
    const CommonOptions& options);

}  // namespace paxledger::cli
