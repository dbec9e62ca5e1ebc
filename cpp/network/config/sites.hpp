// The regions in which an experiment places the nodes of one machine (docs/decisions/0097).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::config {

class YamlDocument;
class YamlSection;

struct Site {
  std::string name;
  std::vector<NodeId> nodes;
  std::map<std::string, Duration> round_trips;  // by the name of each other site
};

// Invariants, unless it is empty:
//  1. Each node of the file is in exactly one site.
//  2. Each two sites have one round trip, which both of them list.
using Sites = std::vector<Site>;

// Returns null if no site has this name.
[[nodiscard]] const Site* find_site(const Sites& sites, std::string_view name);

// Returns how long a message from `self` takes to each node of another site.
[[nodiscard]] std::map<NodeId, Duration> distances_from(const Sites& sites, NodeId self);

// Reads the key `sites` of `top`, if it is there.
[[nodiscard]] Sites read_sites(YamlDocument& document, const YamlSection& top,
                               const std::vector<NodeId>& nodes);

// Does the same for a text that has only this key. Errors: configuration.
[[nodiscard]] Result<Sites> parse_sites(const std::string& text, const std::vector<NodeId>& nodes);

}  // namespace paxledger::config
