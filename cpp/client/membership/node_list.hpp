// The replicated list of the nodes of a secured cluster, as a client changes it.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::membership {

// The endpoints and keys of the nodes, in their order, without a secret key.
[[nodiscard]] client::Options options_to_reach(const config::Configuration& configuration);
[[nodiscard]] Result<std::unique_ptr<client::Client>> connect_with(
    const config::Configuration& configuration, const std::string& secret_key);

// Changes the nodes, and returns the new configuration. `known` has those that count until the
// first change. `edit` is called again if somebody else changes them at the same time.
using EditNodes = std::function<Result<void>(config::Configuration&)>;
[[nodiscard]] Result<config::Configuration> change_nodes(client::Client& client,
                                                         config::Configuration known,
                                                         const EditNodes& edit);

// Writes the moves of `known` into the list: those of `self`, which may be kNobody, and those of
// the nodes that answer at their new address. So a typing error stays on one machine.
// Precondition: the endpoints of the client are those of `known`.
[[nodiscard]] Result<config::Configuration> publish_moves(client::Client& client,
                                                          const config::Configuration& known,
                                                          NodeId self);

// Writes nodes_file() durably, unless it has this version or a newer one. Errors: io.
[[nodiscard]] Result<void> store_nodes(const config::Configuration& replicated);

}  // namespace paxledger::membership
