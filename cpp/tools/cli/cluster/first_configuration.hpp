// The cluster.yaml of a folder that has none yet.
#pragma once

#include <cstddef>

#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

// Returns a configuration with only `file`, as -f names it, and `data_dir`. Errors: configuration
// (-f is a pipe).
[[nodiscard]] Result<config::Configuration> new_configuration(const CommonOptions& options);

// Describes a cluster of `nodes` nodes on free ports of this machine, unless the file exists.
// Returns whether it wrote the file. Errors: configuration (the file has another number of nodes,
// is not secured as asked, or the folder has data), io. A secured cluster also gets its secret
// keys. `settings` are the last lines of the file.
[[nodiscard]] Result<bool> write_local_configuration(const CommonOptions& options,
                                                     std::size_t nodes, bool is_secure,
                                                     std::string_view settings);

}  // namespace paxledger::cli
