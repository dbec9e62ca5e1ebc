// A client, with what its configuration tells about the single nodes.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/transport/client.hpp"
#include "client/transport/node_status.hpp"
#include "network/config/configuration.hpp"
#include "operations/health/node_report.hpp"

namespace paxledger::admin {

// Gets the present step of a long task, which replaces the one before. This module prints nothing.
using Progress = std::function<void(const std::string&)>;

// Endpoints are indices into the client's list.
struct Connection {
  std::optional<config::Configuration> configuration;  // none with --endpoint
  std::unique_ptr<client::Client> client;
  Duration status_timeout{0};      // for questions to every node
  std::filesystem::path data_dir;  // if the configuration has nodes of this machine

  // Returns "node 3", or the address if no configuration names the node.
  [[nodiscard]] std::string name(std::size_t endpoint) const;
  // Returns the endpoint of one node, or all endpoints. Errors: configuration (unknown node), io
  // (no endpoint answers as this node).
  [[nodiscard]] Result<std::vector<std::size_t>> select(const std::optional<std::uint32_t>& node);
  // Returns the options for a call to this node, or to any.
  [[nodiscard]] Result<client::CallOptions> call_to(const std::optional<std::uint32_t>& node);

  // Asks several nodes at the same time; answers are in their order.
  [[nodiscard]] std::vector<client::Outcome> ask(std::string_view action,
                                                 const std::vector<std::size_t>& endpoints,
                                                 std::optional<Duration> timeout = std::nullopt);
};

// Parses an answer to `status`. A failed request gives the defaults.
[[nodiscard]] inline client::NodeStatus status_in(const client::Outcome& answer) {
  return client::NodeStatus::parse(answer.value.view());
}

// Says why a node did not answer: "cannot connect", "does not answer", or its own words.
[[nodiscard]] std::string no_answer_reason(const Error& error);

// Asks all nodes at the same time. The result has one report for each endpoint, in their order.
[[nodiscard]] std::vector<health::NodeReport> node_status(Connection& connection);

}  // namespace paxledger::admin
