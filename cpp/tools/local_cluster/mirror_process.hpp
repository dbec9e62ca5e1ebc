// The process of this machine that follows the etcd of cluster.yaml: `paxledger mirror run`.
//
// The data directory has its mirror.pid (tools/local_cluster/process.hpp), mirror.log and
// mirror.lock. A service has only the last.
#pragma once

#include <filesystem>
#include <functional>
#include <string>

#include "network/config/configuration.hpp"
#include "tools/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// The process holds this lock. Errors: bad_request, if another one does; io.
[[nodiscard]] Result<ControlLock> lock_mirror(const config::Configuration& configuration);

// Has no state of its own. Precondition of all methods: no other command starts or stops it.
struct MirrorProcess {
  const config::Configuration& configuration;
  std::filesystem::path program;  // if empty, the one next to the running executable or on PATH
  bool die_with_parent = false;
  std::function<void(const std::string&)> tell;
  std::function<Result<void>()> sleep;  // for a moment; an error ends the wait

  // Starts it if the configuration names an etcd, unless it runs, or the cluster was promoted or
  // restored. Waits up to `timeout` for the first copy, and otherwise only briefly for etcd.
  // Errors: io, with the end of its log; those of the cluster.
  [[nodiscard]] Result<void> start(Duration timeout) const;
  // Errors: io.
  [[nodiscard]] Result<void> stop(bool kill) const;
};

}  // namespace paxledger::local_cluster
