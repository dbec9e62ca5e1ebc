// Keys of cluster.yaml that only the release 6ae62e5 had. They are accepted, and have no effect.
#pragma once

#include <string_view>

#include "network/config/yaml_section.hpp"

namespace paxledger::config {

inline constexpr std::string_view kOldTopKey = "security";
inline constexpr std::string_view kOldTimingKey = "keep_awake";

// Each warns of its key, and refuses a value that has no meaning.
void check_old_top_key(YamlDocument& document, const YamlSection& top);
void check_old_timing_key(YamlDocument& document, const YamlSection& timing);

}  // namespace paxledger::config
