// The part of the verdict that is about the mirror of an etcd.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/local_cluster/health.hpp"

namespace paxledger::local_cluster {

// Adds the lines and the problems of the mirror that this node reports, if its cluster is one.
void assess_mirror(const NodeReport& report, WallTime now, Health& health);

// Returns a warning if the node's disk is near the mirror's reserve, or reaches it within `days`.
[[nodiscard]] std::optional<std::string> mirror_disk_warning(const NodeReport& report,
                                                             std::uint64_t days);

}  // namespace paxledger::local_cluster
