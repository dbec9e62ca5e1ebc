// Compares a cluster.yaml with the cluster that exists, and decides how the edits can be applied.
//
//   edit                                  applied by
//   most keys                             a restart of each node and companion
//   keys, and addresses without keys      a stop of all nodes, since they must agree on those
//   more or fewer nodes                   a change of the voters (roster.hpp)
//   `data_dir`, and what cannot work      nothing; `up` and `restart` fail, and others warn
//   `cluster`                             nothing; each command fails
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "network/config/settings.hpp"
#include "operations/local_cluster/edits/roster.hpp"

namespace paxledger::local_cluster {

// Invariant: with an obstacle, or with keys that need a stop, `configuration` is the one from
// before the edit, and there is no roster. Otherwise it is that of the file, with the leaving
// nodes.
struct Survey {
  config::Configuration configuration;  // for the nodes that are started now
  std::string obstacle;                 // why no edit can be applied, and what to do; or empty
  config::Keys needs_stop;              // changed keys that all nodes must get at the same time
  std::vector<std::string> remarks;     // on single keys that have no effect
  std::string futile_edit;              // why an edit of a replicated `nodes` is void; or empty
  std::optional<Roster> roster;

  [[nodiscard]] std::vector<NodeId> leaving() const;
};

// Changes nothing. Errors: bad_request, if nodes of a cluster with another name run in the folder.
[[nodiscard]] Result<Survey> survey_edits(const config::Configuration& file);

// The nodes that exist, for commands that ask or disturb them.
struct ClusterInUse {
  config::Configuration configuration;  // that of the file, unless it would miss nodes
  std::string warning;                  // why the file does not count at all; or empty
};

[[nodiscard]] ClusterInUse find_cluster_in_use(const config::Configuration& file);

// The running processes that were started with other settings.
struct Outdated {
  std::vector<NodeId> nodes;
  std::vector<std::string> companions;  // their labels
  config::Keys keys;                    // empty if only the time of the file tells

  [[nodiscard]] bool empty() const { return nodes.empty() && companions.empty(); }
  // Returns a sentence without advice, such as "cluster.yaml was changed: node 1 runs with …".
  [[nodiscard]] std::string text(const config::Configuration& configuration) const;
};

// `foreign` are the nodes that run as services. They have no record.
[[nodiscard]] Outdated find_outdated(const config::Configuration& configuration,
                                     const std::vector<NodeId>& foreign = {});

// Returns a warning, with advice, for each edit that does not count yet. Changes nothing.
[[nodiscard]] std::vector<std::string> unapplied_edits(const config::Configuration& file);

// Returns "`a`, `b`".
[[nodiscard]] std::string key_list(const config::Keys& keys);
// Each of the next two functions returns a warning with advice.
[[nodiscard]] std::string stop_warning(const Survey& survey);
[[nodiscard]] std::string leaving_warning(const config::Configuration& configuration,
                                          const std::vector<NodeId>& leaving);

}  // namespace paxledger::local_cluster
