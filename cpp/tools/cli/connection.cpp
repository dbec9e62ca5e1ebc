#include "tools/cli/connection.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <mutex>
#include <set>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "cmdline/terminal/cluster_options.hpp"
#include "core/ledger/sha256.hpp"
#include "operations/local_cluster/deleted_nodes.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/edits/survey.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// A client's trusted keys do not follow new voters. More signatures than keys reveal that.
void warn_of_more_signers(std::string_view note, const ledger::ClusterKeys& keys) {
  const std::size_t signers = ledger::count_node_signatures(note);
  if (signers <= keys.keys.size()) return;
  std::cerr << fmt::format(
      "warning: the remembered checkpoint names {} signers, but you trust only {}. If you added "
      "voters, run `paxledger member keys > new.pub` on a machine of the cluster, and `paxledger "
      "member trust new.pub` here. If not, a node lies\n",
      signers, keys.keys.size());
}

// A read must work on a full or read-only disk.
std::shared_ptr<client::Verifier> make_verifier(client::Client& client,
                                                std::optional<ledger::ClusterKeys> keys,
                                                const std::filesystem::path& file) {
  auto verifier = std::make_shared<client::Verifier>(client, std::move(keys), file);
  verifier->tolerate_unwritable_file([](const Error& error) {
    say("warning: this checkpoint is not remembered: " + error.message);
  });
  return verifier;
}

std::optional<config::Configuration> read_running(const CommonOptions& options) {
  return local_cluster::running_configuration_of(options.file.empty() ? "cluster.yaml"
                                                                      : options.file);
}

Result<config::Configuration> read_as_written(const CommonOptions& options) {
  auto file = read_configuration(options);
  if (file || !read_running(options)) return file;
  return Error{file.error().code,
               file.error().message + "\nThe nodes still run, with their earlier settings."};
}

// If the file is wrong, the settings of the running nodes replace it. A client of a secured cluster
// would then act with the key of a node, although the wrong line may be the `secret` of a user.
Result<config::Configuration> read_or_take_running(const CommonOptions& options, bool is_client) {
  auto file = read_configuration(options);
  if (is_piped(options)) return file;
  if (file) {
    local_cluster::ClusterInUse in_use = local_cluster::find_cluster_in_use(*file);
    if (!in_use.warning.empty()) warn_once(in_use.warning);
    return std::move(in_use.configuration);
  }
  auto running = read_running(options);
  if (!running || (is_client && running->has_keys())) return file;
  warn_once("this command uses the settings that the nodes run with, because the file is wrong: " +
            file.error().message);
  return std::move(*running);
}

Result<config::Configuration> read_in_use(const CommonOptions& options) {
  return read_or_take_running(options, /*is_client=*/true);
}

Result<config::Configuration> read_to_stop(const CommonOptions& options) {
  return read_or_take_running(options, /*is_client=*/false);
}

// Without the secret keys no node can be asked, but the user must learn that the nodes still run.
Error with_rescue_advice(Error error, const CommonOptions& options) {
  if (!options.endpoints.empty() || is_piped(options)) return error;
  const auto file = read_configuration(options);
  if (!file) return error;
  const std::vector<NodeId> deleted = local_cluster::nodes_without_files(*file);
  if (!deleted.empty()) error.message += "\nnote: " + local_cluster::rescue_advice(*file, deleted);
  return error;
}

Result<std::unique_ptr<local_cluster::LocalCluster>> open_local_cluster(
    const CommonOptions& options, terminal::ReadConfiguration read, bool may_start_empty = false) {
  RETURN_IF_ERROR(check_is_file(options));
  if (!options.endpoints.empty()) {
    return Error{ErrorCode::configuration,
                 "--endpoint: this command manages processes of this machine; use -f FILE"};
  }
  ASSIGN_OR_RETURN(configuration, read(options));
  return std::make_unique<local_cluster::LocalCluster>(
      std::move(configuration),
      local_cluster::Options{.may_start_empty = may_start_empty,
                             .progress = [](const std::string& line) { say(line); },
                             .warned = warn_once});
}

}  // namespace

void warn_once(const std::string& text) {
  static std::mutex mutex;
  static std::set<std::string> printed;
  const std::lock_guard alone(mutex);
  if (printed.insert(text).second) say("warning: " + text);
}

// The name does not depend on what a node says, or a node could make the client forget.
Result<std::filesystem::path> Connection::trust_file() const {
  if (::access(data_dir.c_str(), W_OK) == 0) return data_dir / "client.trust";
  // A disk that has become read-only must not make the client forget either.
  if (errno == EROFS && std::filesystem::exists(data_dir / "client.trust")) {
    return data_dir / "client.trust";
  }
  const client::Options& options = client->options();
  std::string name = options.cluster_name;
  if (name.empty()) {
    const std::set sorted(options.endpoints.begin(), options.endpoints.end());
    name = ledger::sha256({fmt::format("{}", fmt::join(sorted, ","))}).hex().substr(0, 16);
  }
  for (const auto& [variable, folder] :
       {std::pair("XDG_STATE_HOME", "paxledger"), std::pair("HOME", ".local/state/paxledger")}) {
    const char* const root = std::getenv(variable);
    if (root != nullptr && *root != 0)
      return std::filesystem::path(root) / folder / (name + ".trust");
  }
  return Error{ErrorCode::configuration,
               "no folder to remember checkpoints in; set XDG_STATE_HOME"};
}

Result<std::shared_ptr<client::Verifier>> Connection::verifier(const std::string& keys_file) const {
  ASSIGN_OR_RETURN(file, trust_file());
  const auto stored = client::read_trust(file);  // the verifier reports an unreadable file
  if (stored && !stored->keys && client->options().cluster_name.empty()) {
    std::cerr << "warning: no checkpoint is remembered for this set of endpoints, so this read "
                 "cannot find a rewritten history. Use the same endpoints each time, and --node "
                 "to ask one node\n";
  }
  if (keys_file.empty()) {
    if (stored && stored->keys) warn_of_more_signers(stored->note, *stored->keys);
    return make_verifier(*client, std::nullopt, file);
  }
  ASSIGN_OR_RETURN(keys, client::read_keys(keys_file));
  if (stored) warn_of_more_signers(stored->note, keys);
  if (stored && stored->keys.value_or(keys) != keys) {
    std::cerr << fmt::format(
        "warning: commands without --keys use other keys, from {0}. If {1} is newer, run "
        "`paxledger member trust {2}`\n",
        file.string(), keys_file, shell_word(keys_file));
  }
  return make_verifier(*client, std::move(keys), file);
}

Json Connection::identity(std::size_t endpoint) const {
  Json json{{"endpoint", client->options().endpoints[endpoint]}};
  if (configuration) json["node"] = configuration->nodes[endpoint].id.value();
  return json;
}

Result<Connection> connect(const CommonOptions& options) {
  auto cluster = find_cluster(options, read_in_use);
  if (!cluster) return with_rescue_advice(cluster.error(), options);
  auto client = client::Client::connect(std::move(cluster->options));
  if (!client && client.error().code == ErrorCode::bad_request) {
    return Error{ErrorCode::configuration, client.error().message};
  }
  if (!client) return client.error();
  const Duration status_timeout =
      options.timeout > Duration::zero() ? options.timeout : std::chrono::seconds(1);
  return Connection{
      {std::move(cluster->configuration), std::move(*client), status_timeout, cluster->data_dir}};
}

Result<void> check_is_file(const CommonOptions& options) {
  if (!is_piped(options)) return {};
  return Error{ErrorCode::configuration,
               "-f: this command manages nodes, which read the configuration themselves; name a "
               "file, not a pipe"};
}

Result<std::unique_ptr<local_cluster::LocalCluster>> local_cluster(const CommonOptions& options,
                                                                   bool may_start_empty) {
  return open_local_cluster(options, read_as_written, may_start_empty);
}

Result<std::unique_ptr<local_cluster::LocalCluster>> cluster_in_use(const CommonOptions& options) {
  return open_local_cluster(options, read_in_use);
}

Result<std::unique_ptr<local_cluster::LocalCluster>> cluster_to_stop(const CommonOptions& options) {
  return open_local_cluster(options, read_to_stop);
}

}  // namespace paxledger::cli
