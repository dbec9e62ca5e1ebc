// Parses what cluster.yaml says about the ZeroMQ front.
#pragma once

#include "network/config/configuration.hpp"
#include "network/config/yaml_section.hpp"

namespace paxledger::config {

// The keys `zeromq` and `zeromq_http`. Precondition: `target` has its file and its nodes.
void read_zeromq_section(YamlDocument& document, const YamlSection& top, Configuration& target);

}  // namespace paxledger::config
