// What `nodes: 5` in a cluster.yaml leaves open: the ports, and the name of the cluster.
//
// The first program that reads such a file draws both, and stores them in data_dir/local.yaml. All
// later ones find them there (docs/decisions/0097).
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "network/config/address_book.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::config {

struct LocalChoices {
  std::string cluster;
  std::size_t base_port = 7100;

  // Node N gets base_port + N for clients, 10 more for peers, and 20 more for HTTP.
  [[nodiscard]] std::vector<NodeEntry> nodes(std::size_t count) const;
};

// Processes that call this at the same time get the same answer. `recorded` is an earlier text of
// local.yaml, or empty. It counts if data_dir was deleted, or is closed to this user, so that
// commands still reach the nodes. Errors: configuration, io.
[[nodiscard]] Result<LocalChoices> read_or_draw_choices(const std::filesystem::path& data_dir,
                                                        const std::string& recorded);

// Returns the stored choices. Errors: configuration, also if the file lists its nodes; io.
[[nodiscard]] Result<LocalChoices> read_local_choices(const Configuration& configuration);

// Stores `name` in place of the drawn one. Errors: configuration (the name is invalid, the file has
// its own, or a node has data), io.
[[nodiscard]] Result<void> choose_name(const Configuration& configuration, const std::string& name);

}  // namespace paxledger::config
