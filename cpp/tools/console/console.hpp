// Watches a cluster on this machine, and does what a page orders (docs/spec/console.md).
#pragma once

#include <memory>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"
#include "tools/console/commands.hpp"
#include "tools/console/event_log.hpp"
#include "tools/console/source.hpp"
#include "tools/console/watcher.hpp"

namespace paxledger::console {

class Console final : public Source {
 public:
  // Nodes need not run, unless undos go into etcd. Errors: io (no sockets); those of
  // undo::Destination::open().
  static Result<std::unique_ptr<Console>> open(const config::Configuration& configuration,
                                               const undo::Options& into_etcd = {});
  ~Console() override;

  [[nodiscard]] std::shared_ptr<EventLog::Reader> read_events(Rights rights) override;
  [[nodiscard]] Json run(const Json& command, Rights rights) override {
    return commands_.run(command, granted(rights));
  }
  // The console of a secured cluster acts with a key, whose rights a visitor must not get for free.
  [[nodiscard]] std::optional<std::string> refusal_without_token(const Json& command) override;
  void close() override;

 private:
  Console(const config::Configuration& configuration, std::unique_ptr<client::Client> db,
          const undo::Options& into_etcd);
  // Rights::all comes without a token, so it counts only on a cluster that is made for experiments.
  [[nodiscard]] Rights granted(Rights rights) const {
    return rights == Rights::all && !configuration_.fault_injection ? Rights::watch : rights;
  }

  const config::Configuration configuration_;
  std::unique_ptr<client::Client> db_;
  EventLog events_;
  Watcher watcher_;
  Commands commands_;
};

}  // namespace paxledger::console
