// How a client reaches the cluster that a file describes.
#pragma once

#include "base/result.hpp"
#include "client/transport/client.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::membership {

// With keys, the client is the user whose credentials the file is, or else a node whose secret key
// this process may read. Errors: configuration (there is no secret key).
[[nodiscard]] Result<client::Options> client_options(const config::Configuration& configuration);

}  // namespace paxledger::membership
