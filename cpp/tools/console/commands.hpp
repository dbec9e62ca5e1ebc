// Does what a page orders (docs/spec/console.md lists the commands).
#pragma once

#include <atomic>

#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"
#include "tools/console/event_log.hpp"
#include "tools/console/source.hpp"
#include "tools/console/undo/open_plans.hpp"
#include "tools/console/watcher.hpp"

namespace paxledger::console {

// Threads: any. Each call waits until the command is done.
class Commands {
 public:
  Commands(const config::Configuration& configuration, client::Client& db, Watcher& watcher,
           const undo::Options& into_etcd)
      : configuration_(configuration),
        db_(db),
        watcher_(watcher),
        plans_({&db, configuration, into_etcd}),
        watched_plans_({&db, configuration, {}}) {}

  // The answer, with an "error" if the command failed or needs more rights.
  [[nodiscard]] Json run(const Json& command, Rights rights);

  // Tells whether these rights let the command read values or change something. An invalid command
  // does neither.
  [[nodiscard]] static bool touches_values(const Json& command, Rights rights);

  // Ends all waits for processes and for Kubernetes.
  void end() {
    ended_ = true;
    plans_.end();
    watched_plans_.end();
  }

 private:
  const config::Configuration configuration_;
  client::Client& db_;
  Watcher& watcher_;
  OpenPlans plans_;
  // Pages that only watch cannot push out the plan of an operator, and never reach etcd.
  OpenPlans watched_plans_;
  std::atomic<bool> ended_ = false;
};

}  // namespace paxledger::console
