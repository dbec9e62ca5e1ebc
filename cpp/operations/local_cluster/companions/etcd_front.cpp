#include "operations/local_cluster/companions/etcd_front.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <system_error>

#include "base/os/open_files.hpp"
#include "base/text.hpp"
#include "base/try.hpp"
#include "client/keys/scan.hpp"
#include "client/membership/client_options.hpp"
#include "core/kv/user.hpp"
#include "network/config/credentials.hpp"
#include "network/config/etcd_auth_file.hpp"
#include "network/config/etcd_variables.hpp"

namespace paxledger::local_cluster {
namespace {

using std::chrono::steady_clock;

constexpr auto kFrontListenTimeout = std::chrono::seconds(30);

std::string front_name(NodeId node) {
  return fmt::format("etcd-{}", node.value());
}

// As Configuration::listening(), but a loopback address always stays one.
net::Address front_listening(const config::Configuration& configuration, NodeId node) {
  net::Address address = configuration.etcd.addresses.at(node);
  if (address.is_loopback()) return address;
  if (address.is_name()) address.host = "::";
  if (!configuration.listen.empty()) address.host = configuration.listen;
  if (address.host == "::") address.host = net::wildcard_host();
  return address;
}

// Whether the node has a front that clients of this machine can reach.
bool is_listed_front(const config::Configuration& configuration, NodeId node) {
  const auto address = configuration.etcd.addresses.find(node);
  if (address == configuration.etcd.addresses.end()) return false;
  return !address->second.is_loopback() || std::ranges::count(configuration.nodes_here(), node) > 0;
}

std::vector<std::string> front_flags(const config::Configuration& configuration, NodeId node) {
  const config::EtcdSettings& etcd = configuration.etcd;
  std::vector<std::string> flags{"--file",
                                 configuration.has_keys() ? etcd.credentials : configuration.file,
                                 "--listen",
                                 front_listening(configuration, node).text(),
                                 "--advertise-client-urls",
                                 fmt::format("{}", fmt::join(etcd_urls(configuration), ","))};
  if (!etcd.cert_file.empty()) {
    flags.insert(flags.end(), {"--cert-file", etcd.cert_file, "--key-file", etcd.key_file});
  }
  if (!etcd.trusted_ca_file.empty()) {
    flags.insert(flags.end(), {"--trusted-ca-file", etcd.trusted_ca_file, "--client-cert-auth"});
  }
  flags.insert(flags.end(), {"--auth-record", config::etcd_auth_file_of(configuration.file)});
  if (etcd.insecure) flags.emplace_back("--insecure");
  for (const std::string& user : configuration.local_users.words()) {
    flags.insert(flags.end(), {"--local-users", user});
  }
  flags.insert(flags.end(),
               {"--ignore-environment", "--member-url", etcd_url(configuration, node)});
  for (const NodeId each : configuration.node_ids()) {
    if (!is_listed_front(configuration, each)) continue;
    const std::string url = etcd_url(configuration, each);
    flags.insert(flags.end(), {"--node-url", fmt::format("{}={}", each.value(), url)});
  }
  flags.insert(flags.end(), etcd.options.begin(), etcd.options.end());
  return flags;
}

// The fronts read no variables, so that they are the same whichever shell starts them.
Result<void> check_etcd_variables(const config::Configuration& configuration) {
  std::vector<std::string> names;
  for (char** each = environ; *each != nullptr; ++each) {
    std::string_view value = *each;
    const std::string_view name = take_until(value, '=');
    if (config::asks_etcd_for_protection(name, value)) names.push_back(printable(name));
  }
  if (names.empty()) return {};
  return Error{ErrorCode::configuration,
               fmt::format("the etcd fronts of {} would ignore a protection that the environment "
                           "asks for. Put what you need into the section etcd of that file, and "
                           "run `unset {}`",
                           configuration.file.string(), fmt::join(names, " "))};
}

// ok, not_found, or why the cluster does not tell.
ErrorCode look_up_user(const config::Configuration& configuration, const std::string& key) {
  const auto options = membership::client_options(configuration);
  if (!options) return options.error().code;
  const auto client = client::Client::connect(*options);
  return client ? (*client)->get(key).get().code : client.error().code;
}

Result<bool> has_user_named(const config::Configuration& configuration, std::string_view name) {
  ASSIGN_OR_RETURN(options, membership::client_options(configuration));
  ASSIGN_OR_RETURN(connected, client::Client::connect(options));
  ASSIGN_OR_RETURN(scanned, client::scan(*connected, {std::string(kv::kUserPrefix)}));
  bool is_found = false;
  RETURN_IF_ERROR(scanned.pages->drain([&](const kv::ScanItem& item) {
    const auto user = kv::parse_user(item.value.view());
    if (user && user->name == name) is_found = true;
  }));
  return is_found;
}

Error front_lacks_user(const config::Configuration& configuration) {
  const std::string file = shell_word(configuration.file.string());
  std::string text = "the etcd front needs a user. ";
  // A restore brings back the user of credentials that were replaced since, perhaps after a leak.
  const auto is_taken = has_user_named(configuration, "etcd");
  if (is_taken && *is_taken) {
    text += fmt::format(
        "The cluster has a user etcd with other credentials. If other fronts use those, copy them. "
        "Otherwise, first run `paxledger user remove etcd -f {}`. ",
        file);
  }
  text += fmt::format(
      "Run `paxledger user add etcd --role write -f {0} > {1}`. Check with `paxledger user "
      "accounts -f {0}` whether its authentication is on, and then run `paxledger up`",
      file, shell_word(configuration.etcd.credentials.string()));
  return {ErrorCode::configuration, text};
}

bool is_in_folder(const std::filesystem::path& file, const std::filesystem::path& folder) {
  std::error_code unknown;
  return std::filesystem::equivalent(std::filesystem::canonical(file, unknown).parent_path(),
                                     folder, unknown);
}

// A front would listen with any credentials. Those from before a restore are renewed.
Result<void> prepare_credentials(const CompanionHost& host) {
  const config::Configuration& configuration = host.configuration;
  const std::filesystem::path& file = configuration.etcd.credentials;
  std::error_code missing;
  if (!std::filesystem::exists(file, missing)) return front_lacks_user(configuration);
  // A `user add` that fails leaves an empty file.
  if (std::filesystem::is_empty(file, missing)) return front_lacks_user(configuration);
  const auto credentials = config::read_configuration(file);
  if (!credentials || credentials->secret_key.empty()) return {};  // the front judges the file
  const ErrorCode found = look_up_user(configuration, config::user_key_of(*credentials));
  if (found == ErrorCode::not_found) return front_lacks_user(configuration);
  if (credentials->cluster == configuration.cluster) return {};
  // A file elsewhere may still serve the old cluster, if this restore is a rehearsal.
  const bool is_ours = is_in_folder(file, configuration.data_dir) ||
                       is_in_folder(file, configuration.file.parent_path());
  if (found != ErrorCode::ok || !is_ours) {
    return Error{ErrorCode::configuration,
                 fmt::format("{} is for the cluster {}, not {}. Run `paxledger user update {}`, "
                             "and then `paxledger up`",
                             file.string(), credentials->cluster, configuration.cluster,
                             shell_word(file.string()))};
  }
  host.tell(fmt::format("renewing {} for the cluster {}", file.string(), configuration.cluster));
  return config::move_credentials(*credentials, configuration);
}

// An answer at the address would not do: it may come from another program, such as etcd itself.
Result<std::string> await_front(const CompanionHost& host, NodeId node, const Process& process) {
  const std::uint16_t port = host.configuration.etcd.addresses.at(node).port;
  const auto until = steady_clock::now() + kFrontListenTimeout;
  while (process.state() != ProcessState::stopped && steady_clock::now() < until) {
    if (process.listens_on(port)) return std::string();
    RETURN_IF_ERROR(host.sleep());
  }
  return Error{ErrorCode::timeout, "does not listen"};
}

Result<std::vector<Companion>> describe_fronts(const CompanionHost& host, Duration /*timeout*/) {
  const config::Configuration& configuration = host.configuration;
  std::vector<NodeId> nodes = configuration.nodes_here();
  std::erase_if(nodes, [&](NodeId node) { return !configuration.etcd.addresses.contains(node); });
  std::vector<Companion> fronts;
  if (nodes.empty()) return fronts;
  RETURN_IF_ERROR(check_etcd_variables(configuration));
  const auto program = host.program(kEtcdProgram);
  if (!program) {
    return Error{ErrorCode::io,
                 fmt::format("{} names an etcd front, but {} is not built; run: {}",
                             configuration.file.string(), kEtcdProgram, kEtcdBuildCommand)};
  }
  if (configuration.has_keys()) RETURN_IF_ERROR(prepare_credentials(host));
  for (const NodeId node : nodes) {
    Companion& front = fronts.emplace_back();
    front.name = front_name(node);
    front.label = fmt::format("the etcd front of node {}", node.value());
    front.address = etcd_url(configuration, node);
    front.program = *program;
    front.flags = front_flags(configuration, node);
    front.await = std::bind_front(await_front, std::cref(host), node);
  }
  return fronts;
}

}  // namespace

std::string etcd_url(const config::Configuration& configuration, NodeId node) {
  const auto found = configuration.etcd.addresses.find(node);
  if (found == configuration.etcd.addresses.end()) return {};
  net::Address address = found->second;
  if (address.is_wildcard()) address.host = configuration.find(node)->client.host;
  return configuration.etcd.scheme() + address.text();
}

std::vector<std::string> etcd_urls(const config::Configuration& configuration) {
  std::vector<std::string> urls;
  for (const NodeId node : configuration.node_ids()) {
    if (is_listed_front(configuration, node)) urls.push_back(etcd_url(configuration, node));
  }
  return urls;
}

std::map<NodeId, ProcessState> front_states(const config::Configuration& configuration) {
  std::map<NodeId, ProcessState> states;
  for (const NodeId node : configuration.nodes_here()) {
    const auto address = configuration.etcd.addresses.find(node);
    if (address == configuration.etcd.addresses.end()) continue;
    if (const auto process = read_pid_file(configuration.data_dir / (front_name(node) + ".pid"))) {
      states[node] = process->state();
    } else {
      const bool is_open = !os::listening_sockets(::getpid(), address->second.port).empty();
      states[node] = is_open ? ProcessState::running : ProcessState::stopped;
    }
  }
  return states;
}

CompanionKind etcd_front_kind() {
  return {"etcd-", "the etcd front", {"etcd", "nodes.etcd", "local_users"}, describe_fronts};
}

}  // namespace paxledger::local_cluster
