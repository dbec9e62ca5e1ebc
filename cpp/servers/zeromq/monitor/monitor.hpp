// Serves the report of a ZeroMQ front by HTTP: /livez, /readyz, /status and /metrics, as a node
// does.
//
// The report does not pass through the cluster. So it arrives when the cluster has no majority or
// is full, which is when it matters most, and it leaves nothing in the history.
//
// Invariants:
//  1. The pages come from a thread of their own. If the front's loop has not called update() for
//     kStallTime, /livez fails and the other pages say so.
//  2. While a restart overlaps, `socket_file` leads to the front that was opened last.
#pragma once

#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/net/addresses/address.hpp"
#include "network/net/sockets/local_guard.hpp"
#include "servers/zeromq/report/report.hpp"

namespace paxledger::client {
class Client;
}
namespace paxledger::config {
struct Configuration;
}

namespace paxledger::zeromq {

struct MonitorOptions {
  std::filesystem::path socket_file;  // where `paxledger status` asks; may be empty
  std::optional<net::Address> http;
  std::string token;                // if set, /status and /metrics at `http` need it
  std::optional<Duration> history;  // that setting, if it is a known duration

  bool operator==(const MonitorOptions&) const = default;

  // For a front that serves the entries of a cluster.yaml. Errors: configuration.
  [[nodiscard]] static Result<MonitorOptions> of_cluster(const config::Configuration& cluster);
  // For a front that serves the entry of its options. Each of the two may be empty.
  // Errors: configuration.
  [[nodiscard]] static Result<MonitorOptions> of_options(const std::string& http,
                                                         const std::filesystem::path& token_file);
};

class Monitor {
 public:
  static constexpr std::chrono::milliseconds kUpdateInterval{200};
  static constexpr std::chrono::seconds kStallTime{5};

  // Announces that the front serves, to `paxledger up` and to systemd. So call it once all entries
  // are open. `guard` protects the pages at `options.http` if they have no token. It takes the
  // place of `previous`, if that is set, and continues its times.
  // Errors: io; the message names the address.
  [[nodiscard]] static Result<std::unique_ptr<Monitor>> open(const MonitorOptions& options,
                                                             Report first,
                                                             std::shared_ptr<net::LocalGuard> guard,
                                                             const Monitor* previous = nullptr);
  ~Monitor();
  Monitor(const Monitor&) = delete;
  Monitor& operator=(const Monitor&) = delete;

  // Adds the named subscribers that this client may see to /metrics. The client must outlive the
  // last update().
  void show_subscribers(client::Client& client);

  // The front's loop calls this every kUpdateInterval.
  void update(Report report);

 private:
  class Server;
  explicit Monitor(std::unique_ptr<Server> server);

  std::unique_ptr<Server> server_;
};

}  // namespace paxledger::zeromq
