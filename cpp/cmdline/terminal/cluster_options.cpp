#include "cmdline/terminal/cluster_options.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/os/input_file.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "client/membership/client_options.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/streams.hpp"
#include "network/config/restore_files.hpp"

namespace paxledger::terminal {
namespace {

std::vector<net::Address> addresses_of(std::string_view endpoint) {
  constexpr std::string_view kScheme = "tcp://";
  if (!endpoint.starts_with(kScheme)) return {};
  const auto address = net::parse_address(endpoint.substr(kScheme.size()));
  if (!address) return {};
  const auto found = net::resolve(*address);
  return found ? *found : std::vector<net::Address>();
}

// Behind a forwarded port, any of the nodes may listen. Only that node's key completes a handshake,
// so nobody else is trusted.
Result<std::string> try_server_keys(const client::Options& to, const std::string& endpoint) {
  std::set<std::string> keys;
  for (const auto& [known, key] : to.server_keys) keys.insert(key);
  Error failure{ErrorCode::io, "it has none of their keys"};
  for (const std::string& key : keys) {
    client::Options attempt = to;
    attempt.endpoints = {endpoint};
    attempt.order.clear();
    attempt.server_keys = {{endpoint, key}};
    const auto client = client::Client::connect(std::move(attempt));
    if (!client) return Error{ErrorCode::configuration, client.error().message};
    const client::Outcome answer = (*client)->admin("status", {}, {.endpoint = 0}).get();
    if (answer.ok()) return key;
    failure = answer.error();
  }
  failure.message = fmt::format("no node of the cluster {} answers at {}: {}", to.cluster_name,
                                endpoint, failure.message);
  return failure;
}

// --endpoint may name a node whose IP address the configuration has, or the other way round.
Result<void> find_server_key(client::Options& to, const std::string& endpoint) {
  if (to.secret_key.empty() || to.server_keys.contains(endpoint)) return {};
  const auto wanted = addresses_of(endpoint);
  for (const auto& [known, key] : to.server_keys) {
    const auto found = addresses_of(known);
    if (std::ranges::find_first_of(found, wanted) == found.end()) continue;
    to.server_keys.emplace(endpoint, key);
    return {};
  }
  ASSIGN_OR_RETURN(key, try_server_keys(to, endpoint));
  to.server_keys.emplace(endpoint, std::move(key));
  return {};
}

// Below the folder of a cluster, or on a machine of one, `up --nodes` would make a second one.
std::string advice_without_configuration() {
  std::error_code error;
  for (auto folder = std::filesystem::current_path(error); folder.has_relative_path();) {
    folder = folder.parent_path();
    if (std::filesystem::is_regular_file(folder / "cluster.yaml", error)) {
      return "There is one in " + shell_word(folder.string()) + ", so run the command there";
    }
  }
  if (std::filesystem::exists("/var/lib/paxledger/cluster.yaml", error)) {
    return "The cluster of this machine is in /var/lib/paxledger, so run the command there";
  }
  if (error == std::errc::permission_denied) {
    return "For a node that runs as a service, run the command as root in /var/lib/paxledger";
  }
  return "`paxledger up --nodes 3` creates a cluster here";
}

}  // namespace

bool is_piped(const CommonOptions& options) {
  std::error_code missing;
  return std::filesystem::is_other(options.file, missing) ||
         (options.file == kStandardInput &&
          !std::filesystem::exists(std::filesystem::canonical(options.file, missing), missing));
}

Result<config::Configuration> read_configuration(const CommonOptions& options) {
  if (is_piped(options)) {
    ASSIGN_OR_RETURN(bytes, os::read_whole_file(options.file));
    // As if it were a file of this folder.
    return config::read_configuration(
        options.file == kStandardInput ? "(standard input)" : "(pipe)", bytes);
  }
  std::error_code ignored;
  if (options.file.empty() && !std::filesystem::exists("cluster.yaml", ignored)) {
    return Error{ErrorCode::configuration,
                 "no cluster.yaml in this directory. " + advice_without_configuration() +
                     "; -f FILE names another configuration, and --endpoint HOST:PORT a node"};
  }
  ASSIGN_OR_RETURN(configuration, config::read_configuration(options.file.empty() ? "cluster.yaml"
                                                                                  : options.file));
  RETURN_IF_ERROR(check_complete(configuration));
  return configuration;
}

Result<NamedCluster> find_cluster(const CommonOptions& options, ReadConfiguration read) {
  NamedCluster cluster;
  client::Options& to = cluster.options;
  if (options.endpoints.empty() || !options.file.empty()) {
    ASSIGN_OR_RETURN(configuration, read(options));
    ASSIGN_OR_RETURN(its_options, membership::client_options(configuration));
    to = std::move(its_options);
    cluster.local_users = configuration.local_users;
    if (configuration.secret_key.empty()) cluster.data_dir = configuration.data_dir;
    if (options.endpoints.empty()) cluster.configuration = std::move(configuration);
  }
  if (!options.endpoints.empty()) {
    to.endpoints.clear();
    to.order.clear();
  }
  if (options.timeout > Duration::zero()) to.deadline = options.timeout;
  to.session_ttl = std::chrono::seconds(30);
  to.balance = options.may_balance && !options.no_balance;
  to.watch_failover = options.watch_failover;
  for (const std::string& typed : options.endpoints) {
    const std::string endpoint(trimmed(typed));
    std::error_code missing;
    if (endpoint.find(':') == std::string::npos &&
        std::filesystem::is_regular_file(endpoint, missing)) {
      return Error{ErrorCode::configuration,
                   fmt::format("--endpoint: {} is a file, not HOST:PORT; use -f {}", endpoint,
                               shell_word(endpoint))};
    }
    to.endpoints.push_back(endpoint.find("://") == std::string::npos ? "tcp://" + endpoint
                                                                     : endpoint);
    RETURN_IF_ERROR(find_server_key(to, to.endpoints.back()));
  }
  return cluster;
}

}  // namespace paxledger::terminal
