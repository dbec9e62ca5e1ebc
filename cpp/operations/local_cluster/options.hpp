// How a LocalCluster behaves, and whom it tells what it does.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "network/config/settings.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// What this program knows about the nodes that it has started or signalled, beyond their files.
struct Children {
  struct Started {
    NodeId node;
    Process process;
    std::uintmax_t log_begin = 0;  // where its lines begin in the log
  };
  std::vector<Started> started;  // until their end has been noticed
  // Signalled without a pid file. An ending process has no environment, but still holds its lock.
  std::map<NodeId, Process> signalled;
};

// Each of the functions may be empty.
struct Options {
  using Listener = std::function<void(const std::string&)>;

  // The paxledgerd to start; if empty, the one next to the running executable or on PATH.
  std::filesystem::path daemon;
  // Values that take precedence each time that the file is read again. It is never written.
  config::Settings overrides;
  // Started processes are killed when this one ends. Otherwise each gets a supervisor.
  bool dies_with_this_process = false;
  bool may_start_empty = false;  // Without any data, an empty cluster begins.

  Listener progress;  // gets lines for people who wait, and all that the next two do not get
  Listener warned;    // gets each edit that does not take effect
  Listener unstored;  // gets a sentence on messages that a companion has read, but not stored
  // Every wait calls this about every 10 ms. Once it returns true, the call ends with the error
  // shutting_down.
  std::function<bool()> interrupted;
  std::function<void(NodeId, pid_t)> spawned;  // called for each node that is started

  // A program that makes one LocalCluster after the other gives the same object to all of them.
  std::shared_ptr<Children> children = std::make_shared<Children>();
};

// What a call does rather than end the only copy of data: a node whose files were deleted, or a
// companion with messages that neither the cluster nor a journal has.
enum class DataLoss : std::uint8_t { refuse, accept };

// What a call does about an edit of the file that the running processes do not have afterwards.
enum class Unapplied : std::uint8_t { fail, warn };

struct RestartOptions {
  DataLoss loss = DataLoss::refuse;
  bool is_forced = false;  // A companion gets a new process even if a reload would do.
};

struct UpOptions {
  bool starts_companions = true;  // false for a cluster that must not have clients yet
  bool may_restart = true;        // whether running nodes may be restarted in order to add new ones
  Unapplied unapplied = Unapplied::fail;
};

}  // namespace paxledger::local_cluster
