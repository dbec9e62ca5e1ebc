// Checks the folder `history` of running nodes: against each other, or against the blocks.
#pragma once

#include <string>
#include <vector>

#include "cli/connection.hpp"

namespace paxledger::cli {

struct HistoryFindings {
  std::vector<std::string> problems;
  std::vector<std::string> notes;  // what was not checked
};

// One for each endpoint; their chains must be intact and equal. Where the nodes disagree, or only
// one has a part, or `always_derives` is set, it applies the blocks here if a node has all.
[[nodiscard]] std::vector<HistoryFindings> check_histories(
    Connection& connection, const std::vector<std::size_t>& endpoints, bool always_derives,
    Duration timeout);

}  // namespace paxledger::cli
