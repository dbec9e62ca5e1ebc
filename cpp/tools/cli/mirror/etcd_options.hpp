// The options that name an etcd: --from, and those that begin with --etcd-.
#pragma once

#include "cmdline/arguments/command.hpp"
#include "network/config/mirror_settings.hpp"

namespace paxledger::cli {

// mirror::complete_access() adds what cluster.yaml says, or else the environment of etcdctl.
void add_etcd_options(arguments::Command& command, config::EtcdAccess& access);

}  // namespace paxledger::cli
