// The options with which the command line and the etcd front find their cluster.
#pragma once

#include "cmdline/arguments/command.hpp"
#include "cmdline/terminal/report.hpp"

namespace paxledger::terminal {

// Adds -f, --endpoint and --timeout, which cmdline/terminal/cluster_options.hpp takes.
inline void add_connection_options(arguments::Command& program, CommonOptions& common) {
  program
      .option("-f,--file,--credentials", common.file,
              "Configuration of the cluster, or credentials of a user [./cluster.yaml]")
      .input();
  program
      .option("--endpoint,--endpoints", common.endpoints,
              "Client address of a node, HOST:PORT; repeatable")
      .comma_separated();
  program.option("--timeout", common.timeout,
                 "How long to wait for an answer [5s; status of a node: 1s]");
}

}  // namespace paxledger::terminal
