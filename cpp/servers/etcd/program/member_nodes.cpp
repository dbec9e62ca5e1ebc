#include "servers/etcd/program/member_nodes.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "servers/etcd/program/option_values.hpp"

namespace paxledger::etcd {
namespace {

std::optional<std::uint32_t> node_started_with(const std::string& url, const Flags& flags) {
  for (const std::string& given : flags.node_urls) {
    const std::size_t equals = given.find('=');
    if (given.substr(equals + 1) != url) continue;
    if (const auto node = parse_bounded(given.substr(0, equals), 1)) return *node;
  }
  return std::nullopt;
}

std::optional<std::uint32_t> only_node_at(const std::string& url,
                                          const std::vector<config::NodeEntry>& nodes) {
  const auto listener = parse_url(url);
  if (!listener) return std::nullopt;
  const auto is_there = [&listener](const config::NodeEntry& node) {
    return node.client.host == listener->address.host;
  };
  if (std::ranges::count_if(nodes, is_there) != 1) return std::nullopt;
  return std::ranges::find_if(nodes, is_there)->id.value();
}

}  // namespace

void find_member_nodes(Flags& flags, const std::optional<config::Configuration>& configuration) {
  std::vector<std::string> urls = flags.front.advertised_urls;
  if (urls.empty()) urls.push_back(flags.front.own_url);
  for (const std::string& url : urls) {
    auto node = node_started_with(url, flags);
    if (!node && configuration) node = only_node_at(url, configuration->nodes);
    if (node) flags.front.member_nodes[url] = *node;
  }
}

}  // namespace paxledger::etcd
