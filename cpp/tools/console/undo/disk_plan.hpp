// The plan that keeps the disks which a running deletion will erase (undo/kube/plans/disks.hpp).
//
// The plan of the objects must wait for the end of the deletion, and then it is too late for the
// disks. So the console offers this one first, and the user plans again afterwards.
#pragma once

#include "tools/console/undo/plan.hpp"
#include "undo/kube/plans/disks.hpp"

namespace paxledger::console {

[[nodiscard]] NewPlan plan_disks(SharedPlanner planner, kube::Request request,
                                 std::vector<kube::Disk> disks);

// Returns the text of a note, and each of its commands on a further line.
[[nodiscard]] std::string with_commands(std::string text, const std::vector<std::string>& commands);

}  // namespace paxledger::console
