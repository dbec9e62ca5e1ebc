// Parses and writes the section `mirror` of cluster.yaml.
#pragma once

#include <string>

#include "network/config/configuration.hpp"

namespace paxledger::config {

class YamlDocument;
class YamlSection;

// Precondition: `target` has its file and its nodes.
void read_mirror_section(YamlDocument& document, const YamlSection& top, Configuration& target);

// Returns the lines of the section of a new mirror.
[[nodiscard]] std::string mirror_section_text(const EtcdAccess& etcd, const MirrorStart& since);

}  // namespace paxledger::config
