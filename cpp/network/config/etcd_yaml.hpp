// Parses what cluster.yaml says about etcd fronts.
#pragma once

#include "network/config/configuration.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {

// The section `etcd`. Precondition: `target` has its file, but no nodes yet.
void read_etcd_section(YamlDocument& document, const YamlSection& top, Configuration& target);

// Adds the address `etcd` of a node, which `section` describes.
void add_etcd_address(YamlDocument& document, const YamlSection& section, NodeId node,
                      const Address& address, Configuration& target);

// Once the nodes are known.
void settle_etcd_credentials(YamlDocument& document, const YamlSection& top, Configuration& target);

}  // namespace paxledger::config
