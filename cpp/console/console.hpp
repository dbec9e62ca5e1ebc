// Watches a cluster on this machine, and does what a page orders (docs/reference/console.md).
#pragma once

#include <memory>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "config/configuration.hpp"
#include "console/commands.hpp"
#include "console/event_log.hpp"
#include "console/source.hpp"
#include "console/watcher.hpp"

namespace paxledger::console {

class Console final : public Source {
 public:
  // Nodes need not run. Errors: io (no sockets).
  static Result<std::unique_ptr<Console>> open(const config::Configuration& configuration);
  ~Console() override;

  // Where the configuration has no `fault_injection`, everybody can only watch.
  [[nodiscard]] std::shared_ptr<EventLog::Reader> read_events(bool for_audience) override;
  [[nodiscard]] Json run(const Json& command, bool for_audience) override {
    return commands_.run(command, is_read_only(for_audience));
  }
  void close() override;

 private:
  Console(const config::Configuration& configuration, std::unique_ptr<client::Client> db);
  [[nodiscard]] bool is_read_only(bool for_audience) const {
    return for_audience || !configuration_.fault_injection;
  }

  const config::Configuration configuration_;
  std::unique_ptr<client::Client> db_;
  EventLog events_;
  Watcher watcher_;
  Commands commands_;
};

}  // namespace paxledger::console
