// What other commands need of `paxledger upgrade`.
#pragma once

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::cli {

// Converts data of an older format, if there is any, and says so on standard error.
[[nodiscard]] Result<void> upgrade_if_due(const config::Configuration& configuration);

// Errors: configuration, with what to do, if the data has an older format.
[[nodiscard]] Result<void> check_upgraded(const config::Configuration& configuration);

}  // namespace paxledger::cli
