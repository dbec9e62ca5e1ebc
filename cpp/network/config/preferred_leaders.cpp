#include "network/config/preferred_leaders.hpp"

#include <string>

#include "network/config/quantities.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {
namespace {

// Returns a text such as "the id of a node (1, 2, 3) or a site (east, west)".
std::string possible_leaders(const Configuration& configuration) {
  std::string ids;
  for (const NodeId node : configuration.node_ids()) {
    ids += (ids.empty() ? "" : ", ") + std::to_string(node.value());
  }
  std::string sites;
  for (const Site& site : configuration.sites) sites += (sites.empty() ? "" : ", ") + site.name;
  return "the id of a node (" + ids + ")" + (sites.empty() ? "" : " or a site (" + sites + ")");
}

void add_preferred_leader(YamlDocument& document, const YAML::Node& item, Configuration& target) {
  if (const Site* const site = find_site(target.sites, item.Scalar())) {
    target.preferred_leaders.insert(site->nodes.begin(), site->nodes.end());
    return;
  }
  const NodeId node(parse_decimal<std::uint32_t>(item.Scalar()).value_or(0));
  const bool may_join = target.has_keys() && node != kNobody;
  if (target.find(node) != nullptr || may_join) {
    target.preferred_leaders.insert(node);
    return;
  }
  document.fail(item.Mark(),
                "found " + found(item) + " in prefer_leader, expected " + possible_leaders(target));
}

}  // namespace

void read_preferred_leaders(YamlDocument& document, const YamlSection& top, Configuration& target) {
  const auto yaml = top.at("prefer_leader");
  if (!yaml || document.failed()) return;
  if (!yaml->IsSequence()) return add_preferred_leader(document, *yaml, target);
  for (const auto& item : *yaml) add_preferred_leader(document, item, target);
}

void warn_of_unknown_preferred_leaders(Configuration& configuration) {
  for (const NodeId node : configuration.preferred_leaders) {
    if (configuration.find(node) != nullptr) continue;
    configuration.warnings.push_back(
        {WarningKind::not_as_written, configuration.file.string() + ": prefer_leader names node " +
                                          std::to_string(node.value()) +
                                          ", which is not in the cluster"});
  }
}

}  // namespace paxledger::config
