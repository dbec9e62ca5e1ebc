// Reads the YAML file of `etcd --config-file`.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "servers/etcd/program/option_table.hpp"

namespace paxledger::etcd {

// Returns the keys that have a value. Unlike etcd, it refuses an unknown or repeated key and an
// empty file, since each may stand for a lost protection. Errors: configuration, with the place.
[[nodiscard]] Result<std::vector<GivenOption>> read_option_file(const std::string& path);

}  // namespace paxledger::etcd
