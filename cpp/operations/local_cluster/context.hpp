// What all parts of a LocalCluster share: the configuration, the options, and the way to wait.
#pragma once

#include <future>
#include <string>
#include <utility>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/options.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// Errors: configuration, if cluster.yaml has no such node, or it is on another machine.
[[nodiscard]] Result<void> check_node(const config::Configuration& configuration, NodeId node);

[[nodiscard]] inline bool is_interrupt(const Error& error) {
  return error.code == ErrorCode::shutting_down;
}

class Context {
 public:
  Context(config::Configuration configuration, Options options);

  // The reference stays valid, but assume() changes what it shows.
  [[nodiscard]] const config::Configuration& configuration() const { return configuration_; }
  void assume(config::Configuration configuration) { configuration_ = std::move(configuration); }
  [[nodiscard]] const Options& options() const { return options_; }

  void tell(const std::string& line) const;
  void warn(const std::string& text) const;
  void note_unstored(const std::string& text) const;

  // Both fail with shutting_down when interrupted.
  [[nodiscard]] Result<void> sleep() const;
  [[nodiscard]] client::Outcome await(std::future<client::Outcome> answer) const;

  // Locks a file in the data folder. Errors: those of ControlLock; configuration, if this machine
  // has no node.
  [[nodiscard]] Result<ControlLock> lock(const char* file, bool wait = false) const;

 private:
  config::Configuration configuration_;
  Options options_;
};

}  // namespace paxledger::local_cluster
