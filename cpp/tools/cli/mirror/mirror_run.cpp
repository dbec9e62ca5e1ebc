// mirror run: the process that follows etcd, for `paxledger up` or a service.
#include <sys/prctl.h>
#include <unistd.h>

#include <random>
#include <thread>

#include "base/logging/log.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "core/ledger/sha256.hpp"
#include "network/net/service_manager.hpp"
#include "operations/local_cluster/companions/mirror.hpp"
#include "servers/mirror/service.hpp"
#include "servers/mirror/source.hpp"
#include "tools/cli/mirror/etcd_options.hpp"
#include "tools/cli/mirror/mirror_commands.hpp"

namespace paxledger::cli {
namespace {

struct MirrorRunArguments {
  config::EtcdAccess etcd;
  std::int32_t parent = 0;
  bool is_insecure = false;
};

// A folder has one process at a time. With the name of the last one, a new process need not wait
// until that counts as silent.
std::uint32_t replicator_name_of(const config::Configuration& configuration) {
  const std::string node = std::to_string(configuration.nodes_here().front().value());
  return read_le<std::uint32_t>(ledger::sha256({node, configuration.data_dir.string()}).view(), 0);
}

// If the cluster is down, only closing the client ends the calls that wait for it.
void stop_at_signal(EndSignals& signals, std::stop_source& stop, client::Client& ledger,
                    const std::stop_token& ended) {
  while (signals.arrived() == 0) {
    if (!mirror::pause(std::chrono::milliseconds(100), ended)) return;
  }
  stop.request_stop();
  if (mirror::pause(std::chrono::seconds(2), ended)) ledger.begin_close();
}

Result<ExitCode> run_mirror(const CommonOptions& options, const MirrorRunArguments& arguments) {
  if (arguments.parent != 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != arguments.parent) return ExitCode::ok;  // The parent has already ended.
  }
  EndSignals signals;
  ASSIGN_OR_RETURN(connection, connect(options));
  const auto& configuration = connection.configuration;
  config::MirrorSettings settings;
  if (configuration && configuration->mirror) settings = *configuration->mirror;
  ASSIGN_OR_RETURN(access, mirror::complete_access(arguments.etcd, configuration, {}));
  settings.etcd = access;
  const bool has_keys = !connection.client->options().secret_key.empty();
  if (!has_keys && !arguments.is_insecure) return mirror_lacks_keys();

  std::uint32_t name = std::random_device()();
  std::optional<local_cluster::ControlLock> lock;
  if (::access(connection.data_dir.c_str(), W_OK) == 0) {
    ASSIGN_OR_RETURN(acquired, local_cluster::lock_mirror(*configuration));
    lock.emplace(std::move(acquired));
    name = replicator_name_of(*configuration);
  }
  logging::start("paxledger", "%Y-%m-%dT%H:%M:%S.%e%z mirror: %v", "info");
  std::stop_source stop;
  const std::jthread stopper([&](const std::stop_token& ended) {
    stop_at_signal(signals, stop, *connection.client, ended);
  });
  const auto log = [](const std::string& text) { logging::info("{}", escape_message(text)); };
  log("started, for the etcd at " + access.endpoints_text());
  net::notify_started();
  const auto served = mirror::serve(settings, *connection.client, name, log, stop.get_token());
  logging::flush();
  if (!served) return served.error();
  return ExitCode::ok;
}

}  // namespace

Error mirror_lacks_keys() {
  return {ErrorCode::configuration,
          "this cluster is not secured, so it would give the data of etcd to clients without a "
          "key. `paxledger mirror start` in an empty folder makes a secured mirror, and `paxledger "
          "mirror run --insecure` allows this one"};
}

void add_mirror_run(CommandLine& line) {
  const auto arguments = std::make_shared<MirrorRunArguments>();
  Command& command = line.add("mirror run", "Follow etcd in the foreground, as a service does",
                              run_mirror, arguments);
  add_etcd_options(command, arguments->etcd);
  command.option("--insecure", arguments->is_insecure, "Copy etcd into a cluster without keys too");
  command.option("--die-with-parent", arguments->parent, "End with this process").hidden();
  command.example("Follow the etcd of cluster.yaml", "paxledger mirror run");
}

}  // namespace paxledger::cli
