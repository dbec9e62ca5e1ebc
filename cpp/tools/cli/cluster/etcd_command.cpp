// etcd: becomes the program `paxledger-etcd`, which needs libraries that the others do not.
#include <string>
#include <vector>

#include "network/config/quantities.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {

void add_etcd_command(CommandLine& line) {
  const auto start = [&line](const CommonOptions& options) {
    // Pass on the options that stand before the command, too.
    std::vector<std::string> arguments;
    if (!options.file.empty()) arguments.push_back("--file=" + options.file);
    for (const std::string& each : options.endpoints) arguments.push_back("--endpoint=" + each);
    if (options.timeout > Duration::zero()) {
      arguments.push_back("--timeout=" + config::format_duration(options.timeout));
    }
    const arguments::Words& rest = line.program.command_named("etcd").rest;
    arguments.insert(arguments.end(), rest.begin(), rest.end());
    return become_program(local_cluster::kEtcdProgram, arguments, local_cluster::kEtcdBuildCommand);
  };
  line.add_delegate("etcd", "Serve the API of etcd, for Kubernetes and other clients",
                    local_cluster::kEtcdProgram, start);
}

}  // namespace paxledger::cli
