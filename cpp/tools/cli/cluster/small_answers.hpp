// Finds the nodes whose status is lost on its way here because of its size.
//
// A status fills more than one packet. So with a wrong MTU, the affected nodes look dead to
// `paxledger status`, and cannot say what is wrong.
#pragma once

#include <vector>

#include "operations/health/node_report.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {

// Sets `answers_only_small` of each silent node that answers a small request, and then again not
// `status`. `nodes` has a report for each endpoint.
void find_small_answers(const Connection& connection, std::vector<health::NodeReport>& nodes);

}  // namespace paxledger::cli
