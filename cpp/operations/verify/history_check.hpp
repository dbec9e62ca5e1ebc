// Checks the folder `history` of running nodes: against each other, or against the blocks.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operations/admin/connection.hpp"

namespace paxledger::verify {

// A node repairs failed checksums by itself, but not wrong contents with good ones. The folder may
// hold the last copy of something else, so it is moved and not deleted.
inline constexpr std::string_view kHistoryAdvice =
    "; stop the node, move its folder history away, and start it. Keep that folder until "
    "`paxledger status` says that nothing needs attention";

struct HistoryFindings {
  std::vector<std::string> problems;
  std::vector<std::string> notes;  // what cannot be checked
  std::optional<Error> failure;    // why a check that is possible was not completed
};

// Returns the findings for each endpoint. Their chains must be intact and equal. With
// `always_derives`, it applies the blocks here even where the nodes agree.
[[nodiscard]] std::vector<HistoryFindings> check_histories(
    admin::Connection& connection, const std::vector<std::size_t>& endpoints, bool always_derives,
    Duration timeout, const admin::Progress& progress);

}  // namespace paxledger::verify
