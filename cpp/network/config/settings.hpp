// A configuration as a flat table of keys and values: to find what an edit has changed, to record
// what a process was started with, and to override single keys.
//
// A new key of cluster.yaml needs a line in settings.cpp. Otherwise its edits go unnoticed, which
// tests/python/control/test_edited_keys.py reports.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::config {

// Maps a key, such as "timing.heartbeat", to its value in YAML on one line.
using Settings = std::map<std::string, std::string>;
using Keys = std::set<std::string>;

// Returns the keys whose values differ in meaning, without `data_dir` and `secret`. "nodes" stands
// for the set of ids, and "nodes.peer" and the like for the fields of the nodes that both have.
[[nodiscard]] Keys changed_keys(const Configuration& before, const Configuration& after);

// Returns a cluster.yaml with the same meaning, for a file that lies in the data folder. It lists
// the nodes, and has no secret.
[[nodiscard]] std::string to_yaml(const Configuration& configuration);

// Errors of both: configuration, without a place in a file.
[[nodiscard]] Result<Configuration> with_settings(const Configuration& configuration,
                                                  const Settings& settings);
// The further nodes are in the first site, if there are sites.
[[nodiscard]] Result<Configuration> with_nodes(Configuration configuration,
                                               const std::vector<NodeEntry>& further);

}  // namespace paxledger::config
