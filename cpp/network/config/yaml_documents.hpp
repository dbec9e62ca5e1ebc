// Splits a YAML text into its documents.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <vector>

namespace paxledger::config {

// Use this instead of YAML::LoadAll. At a comma outside of any list, that one produces empty
// documents until the memory is full. Throws YAML::Exception.
[[nodiscard]] std::vector<YAML::Node> load_yaml_documents(const std::string& text);

}  // namespace paxledger::config
