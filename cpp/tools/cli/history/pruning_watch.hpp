// Decides when `prune` stops waiting for a node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "tools/cli/cluster/status_command.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// A node tries to prune each second. A full disk or an error that outlasts several tries, while the
// node frees nothing, needs an operator.
class PruningWatch {
 public:
  // Takes the newest status of a node, and returns why waiting does not help; empty if it may.
  [[nodiscard]] std::string obstacle(std::size_t endpoint, const NodeReport& node);

 private:
  struct Progress {
    std::uint64_t first_block = 0;
    std::chrono::steady_clock::time_point waits_until;
  };
  std::map<std::size_t, Progress> nodes_;
};

}  // namespace paxledger::cli
