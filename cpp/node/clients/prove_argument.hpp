// The argument of the admin action `prove` (docs/reference/client-protocol.md).
#pragma once

#include <string_view>

#include "base/result.hpp"
#include "engine/io.hpp"

namespace paxledger::node {

// Errors: bad_request.
[[nodiscard]] Result<engine::Prove> parse_prove_argument(std::string_view json);

}  // namespace paxledger::node
