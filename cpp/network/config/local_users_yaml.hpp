// Reads the key `local_users` of cluster.yaml.
#pragma once

#include "network/config/configuration.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {

void read_local_users(YamlDocument& document, const YamlSection& top, Configuration& target);

}  // namespace paxledger::config
