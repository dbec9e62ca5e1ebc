// How the arguments of `fault` name nodes. Schedules take the same words (lab/words.py).
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tools/cli/commands.hpp"

namespace paxledger::cli {

inline constexpr const char* kNodeHelp = "An id, `leader`, `follower`, `random`, a site, or `all`";

using NodeGroups = std::vector<std::set<NodeId>>;

// Returns the nodes of each name: an id, a site, "all", "leader", "follower" or "random". The last
// two draw a node that answers, and that is not the id or the draw of another name. A single node
// must be on this machine. Errors: configuration, bad_request, no_quorum.
[[nodiscard]] Result<NodeGroups> find_named_nodes(const CommonOptions& options,
                                                  const config::Configuration& configuration,
                                                  const std::vector<std::string>& names);

// Returns the nodes of one name other than "all", on any machine. Errors: the same.
[[nodiscard]] Result<std::set<NodeId>> find_nodes_anywhere(const CommonOptions& options,
                                                           const Connection& connection,
                                                           const std::string& name);

// Returns the groups of a partition, which are written as `1,2 3` or as `1 2 | 3`. A single group
// gets all other nodes as a second one.
[[nodiscard]] Result<NodeGroups> find_groups(const CommonOptions& options,
                                             const config::Configuration& configuration,
                                             const std::vector<std::string>& words);

}  // namespace paxledger::cli
