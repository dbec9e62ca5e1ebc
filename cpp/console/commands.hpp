// Does what a page orders (docs/reference/console.md lists the commands).
#pragma once

#include <atomic>

#include "client/transport/client.hpp"
#include "config/configuration.hpp"
#include "console/event_log.hpp"
#include "console/watcher.hpp"

namespace paxledger::console {

// Threads: any. Each call waits until the command is done.
class Commands {
 public:
  Commands(const config::Configuration& configuration, client::Client& db, Watcher& watcher)
      : configuration_(configuration), db_(db), watcher_(watcher) {}

  // The answer, with an "error" if the command failed. With `read_only`, refuses what changes
  // something.
  [[nodiscard]] Json run(const Json& command, bool read_only);

  // Ends all waits for processes.
  void end() { ended_ = true; }

 private:
  const config::Configuration configuration_;
  client::Client& db_;
  Watcher& watcher_;
  std::atomic<bool> ended_ = false;
};

}  // namespace paxledger::console
