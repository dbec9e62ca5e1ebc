// The record that a cluster has run. It lies beside cluster.yaml, so it is still there when the
// data is not, as with a disk that is not mounted (docs/decisions/0140).
//
//   cluster.yaml.has-run := "# " comment LF data_dir LF [ the text of data_dir/local.yaml ]
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "network/config/configuration.hpp"

namespace paxledger::config {

// Stores the record durably, if the folder allows that. Precondition: a node has data.
void record_run(const Configuration& configuration);
void forget_run(const Configuration& configuration);

// Returns the data_dir in which the cluster of this file has run last.
[[nodiscard]] std::optional<std::filesystem::path> recorded_data_dir(
    const Configuration& configuration);

// Returns the text that local.yaml (counted_nodes.hpp) had in this data_dir, or an empty one.
[[nodiscard]] std::string recorded_choices(const Configuration& configuration);

// Whether the folder of the file is writable. Otherwise a missing record means nothing.
[[nodiscard]] bool can_record_run(const Configuration& configuration);

}  // namespace paxledger::config
