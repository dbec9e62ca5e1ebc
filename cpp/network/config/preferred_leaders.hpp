// The key `prefer_leader` of cluster.yaml: the nodes that should lead while they are healthy.
#pragma once

#include "network/config/configuration.hpp"

namespace paxledger::config {

// Reads the key from `top`, if it is there. Precondition: `target` has its nodes and sites.
void read_preferred_leaders(YamlDocument& document, const YamlSection& top, Configuration& target);

// Adds a warning for each preferred id that is not among the nodes. In a secured cluster that is no
// error, because nodes join and leave without a change of the file.
void warn_of_unknown_preferred_leaders(Configuration& configuration);

}  // namespace paxledger::config
