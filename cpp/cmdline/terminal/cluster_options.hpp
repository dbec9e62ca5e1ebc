// The cluster that -f and --endpoint name.
#pragma once

#include "client/transport/client.hpp"
#include "cmdline/terminal/report.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::terminal {

struct NamedCluster {
  client::Options options;
  std::optional<config::Configuration> configuration;  // none with --endpoint
  std::filesystem::path data_dir;  // if the configuration has nodes of this machine
  net::LocalUsers local_users;     // of the file, also with --endpoint
};

// Reads the file that -f names, or cluster.yaml. It ignores the other options.
[[nodiscard]] Result<config::Configuration> read_configuration(const CommonOptions& options);
// --endpoint wins over -f, -f over ./cluster.yaml. Errors: configuration, io.
using ReadConfiguration = Result<config::Configuration> (*)(const CommonOptions&);
[[nodiscard]] Result<NamedCluster> find_cluster(const CommonOptions& options,
                                                ReadConfiguration read = read_configuration);
[[nodiscard]] bool is_piped(const CommonOptions& options);

}  // namespace paxledger::terminal
