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
#include "tools/cli/terminal.hpp"
#include "tools/local_cluster/local_cluster.hpp"

namespace paxledger::cli {

// Endpoints are indices into the client's list.
struct Connection {
  std::optional<config::Configuration> configuration;  // none with --endpoint
  std::unique_ptr<client::Client> client;
  Duration status_timeout{0};      // for questions to every node
  std::filesystem::path data_dir;  // if the configuration has nodes of this machine

  // Returns "node 3", or the address if no configuration names the node.
  [[nodiscard]] std::string name(std::size_t endpoint) const;
  // Returns {"endpoint": …, "node": …}. Without a configuration, the node is left out.
  [[nodiscard]] Json identity(std::size_t endpoint) const;

  // Returns the endpoint of one node, or all endpoints. Errors: configuration (unknown node), io
  // (no endpoint answers as this node).
  [[nodiscard]] Result<std::vector<std::size_t>> select(const std::optional<std::uint32_t>& node);
  // Returns the options for a call to this node, or to any.
  [[nodiscard]] Result<client::CallOptions> call_to(const std::optional<std::uint32_t>& node);

  // Returns the file in which verifier() remembers keys and a checkpoint. Errors: configuration.
  [[nodiscard]] Result<std::filesystem::path> trust_file() const;
  // Remembers keys and checkpoint between runs. `keys_file` is a cluster.pub, or empty for the
  // remembered keys. Errors: configuration, io.
  [[nodiscard]] Result<std::shared_ptr<client::Verifier>> verifier(
      const std::string& keys_file) const;

  // Asks several nodes at the same time; answers are in their order.
  [[nodiscard]] std::vector<client::Outcome> ask(std::string_view action,
                                                 const std::vector<std::size_t>& endpoints,
                                                 std::optional<Duration> timeout = std::nullopt);
};

// Connects to the cluster that -f or --endpoint names. Errors: configuration, io.
[[nodiscard]] Result<Connection> connect(const CommonOptions& options);

// Parses an answer to `status`. A failed request gives the defaults.
[[nodiscard]] inline client::NodeStatus status_in(const client::Outcome& answer) {
  return client::NodeStatus::parse(answer.value.view());
}

// Says why a node did not answer: "cannot connect", "does not answer", or its own words.
[[nodiscard]] std::string no_answer_reason(const Error& error);

// Errors: configuration, if -f is a pipe.
[[nodiscard]] Result<void> check_is_file(const CommonOptions& options);

// Returns the cluster of -f as processes of this machine; progress goes to standard error. Errors:
// configuration, io.
[[nodiscard]] Result<std::unique_ptr<local_cluster::LocalCluster>> local_cluster(
    const CommonOptions& options);

}  // namespace paxledger::cli
