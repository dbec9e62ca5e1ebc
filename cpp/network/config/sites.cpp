#include "network/config/sites.hpp"

#include <algorithm>

#include "network/config/configuration.hpp"
#include "network/config/letters.hpp"
#include "network/config/quantities.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {
namespace {

constexpr Duration kRoundTripMax = std::chrono::seconds(10);
constexpr std::size_t kNameCharactersMax = 64;

const Site* site_of_node(const Sites& sites, NodeId node) {
  const auto site = std::ranges::find_if(
      sites, [node](const Site& each) { return std::ranges::count(each.nodes, node) != 0; });
  return site == sites.end() ? nullptr : &*site;
}

// A fault takes a site in the place of a node, so its name must not look like that of a node.
bool is_site_name(const std::string& name) {
  for (const char* const reserved : {"all", "leader", "follower", "random"}) {
    if (name == reserved) return false;
  }
  std::size_t characters = 0;
  for (std::string_view rest = name; !rest.empty(); ++characters) {
    const std::size_t bytes = letter_bytes(rest);
    if (bytes == 0 && (characters == 0 || !is_plain_name(rest.substr(0, 1)))) return false;
    rest.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return characters > 0 && characters <= kNameCharactersMax;
}

// Reads all names and nodes first, because a round trip may name a later site.
class SitesReader {
 public:
  SitesReader(YamlDocument& document, const std::vector<NodeId>& nodes)
      : document_(document), nodes_(nodes) {}

  Sites read(const YAML::Node& yaml) {
    if (!yaml.IsMap()) {
      refuse(yaml, "for sites, expected a mapping such as {east: {nodes: [1, 2]}}");
      return {};
    }
    for (const auto& entry : yaml) {
      read_site(entry.first, entry.second);
      if (document_.failed()) return {};
    }
    for (std::size_t i = 0; i < sites_.size(); ++i) read_round_trips(sites_[i], sections_[i]);
    for (std::size_t i = 0; i < sites_.size(); ++i) {
      for (const Site& other : sites_) check_has_round_trip(sites_[i], sections_[i], other.name);
    }
    for (const NodeId node : nodes_) check_has_site(node, yaml.Mark());
    return sites_;
  }

 private:
  void refuse(const YAML::Node& yaml, const std::string& rest) {
    document_.fail(yaml.Mark(), "found " + found(yaml) + " " + rest);
  }

  void read_site(const YAML::Node& key, const YAML::Node& value) {
    const std::string& name = key.Scalar();
    if (!is_site_name(name)) {
      return refuse(key,
                    "as a site, expected a letter and then up to 63 letters, digits, '-', '_' and "
                    "'.', but not all, leader, follower or random");
    }
    if (find_site(sites_, name) != nullptr)
      return refuse(key, "a second time, expected each site once");
    sites_.push_back({name, {}, {}});
    sections_.push_back({document_, value, "sites." + name, {"nodes", "round_trip"}});
    const auto list = sections_.back().required("nodes", "a list such as [1, 2]");
    if (!list) return;
    if (!list->IsSequence() || list->size() == 0)
      return refuse(*list, "for the nodes of " + name + ", expected one or more ids, as in [1, 2]");
    for (const auto& id : *list) place_node(id, sites_.back());
  }

  void place_node(const YAML::Node& id, Site& site) {
    const NodeId node(parse_decimal<std::uint32_t>(id.Scalar()).value_or(0));
    if (std::ranges::count(nodes_, node) == 0)
      return refuse(id, "in the site " + site.name + ", expected the id of a node of the cluster");
    if (const Site* const earlier = site_of_node(sites_, node)) {
      return document_.fail(id.Mark(), "found node " + id.Scalar() + " in " + earlier->name +
                                           " and in " + site.name + ", expected it in one site");
    }
    site.nodes.push_back(node);
  }

  void read_round_trips(Site& site, const YamlSection& section) {
    const auto yaml = section.at("round_trip");
    if (!yaml) return;
    if (!yaml->IsMap())
      return refuse(*yaml, "for round_trip, expected a mapping such as {west: 90ms}");
    for (const auto& entry : *yaml) read_round_trip(site, entry.first, entry.second);
  }

  void read_round_trip(Site& site, const YAML::Node& key, const YAML::Node& value) {
    const auto other = std::ranges::find(sites_, key.Scalar(), &Site::name);
    if (other == sites_.end()) {
      std::string names;
      for (const Site& each : sites_) names.append(names.empty() ? "" : ", ").append(each.name);
      return document_.fail(key.Mark(),
                            "found the unknown site " + found(key) + ", expected one of " + names);
    }
    if (other->name == site.name)
      return refuse(key, "in its own round_trip, expected another site");
    const std::string subject = "for the round trip between " + site.name + " and " + other->name;
    const auto time = parse_duration(value.Scalar());
    if (!time || *time > kRoundTripMax)
      return refuse(value,
                    subject + ", expected a duration of up to 10s with its unit, such as 90ms");
    const Duration earlier = site.round_trips.emplace(other->name, *time).first->second;
    if (earlier != *time)
      return refuse(value, subject + ", expected " + format_duration(earlier) + " as above");
    other->round_trips.emplace(site.name, *time);
  }

  void check_has_round_trip(const Site& site, const YamlSection& section,
                            const std::string& other) {
    if (other == site.name || site.round_trips.contains(other)) return;
    document_.fail(section.mark_of("round_trip"),
                   "found no round trip between " + site.name + " and " + other +
                       ", expected one such as round_trip: {" + other + ": 90ms}");
  }

  void check_has_site(NodeId node, const YAML::Mark& mark) {
    if (site_of_node(sites_, node) != nullptr) return;
    document_.fail(mark, "found node " + std::to_string(node.value()) +
                             " in no site, expected each node in one");
  }

  YamlDocument& document_;
  const std::vector<NodeId>& nodes_;
  Sites sites_;
  std::vector<YamlSection> sections_;  // Each belongs to the site with the same index.
};

}  // namespace

const Site* find_site(const Sites& sites, std::string_view name) {
  const auto site = std::ranges::find(sites, name, &Site::name);
  return site == sites.end() ? nullptr : &*site;
}

std::map<NodeId, Duration> distances_from(const Sites& sites, NodeId self) {
  std::map<NodeId, Duration> distances;
  const Site* const own = site_of_node(sites, self);
  if (own == nullptr) return distances;
  for (const auto& [name, round_trip] : own->round_trips) {
    for (const NodeId node : find_site(sites, name)->nodes) distances[node] = round_trip / 2;
  }
  return distances;
}

Sites read_sites(YamlDocument& document, const YamlSection& top, const std::vector<NodeId>& nodes) {
  const auto yaml = top.at("sites");
  if (!yaml || document.failed()) return {};
  return SitesReader(document, nodes).read(*yaml);
}

Result<Sites> parse_sites(const std::string& text, const std::vector<NodeId>& nodes) {
  YamlDocument document("", text);
  try {
    const YamlSection top(document, YAML::Load(text), "the text", {"sites"});
    Sites sites = read_sites(document, top, nodes);
    if (!document.failed()) return sites;
  } catch (const YAML::Exception& failure) {
    document.fail(failure.mark, "found no valid YAML (" + failure.msg + ")");
  }
  return document.error();
}

}  // namespace paxledger::config
