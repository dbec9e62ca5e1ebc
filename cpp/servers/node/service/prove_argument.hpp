// The argument of the admin action `prove` (docs/spec/client-protocol.md).
#pragma once

#include <string_view>

#include "base/result.hpp"
#include "core/engine/io.hpp"

namespace paxledger::node {

struct ProveArgument {
  engine::Prove prove;
  bool is_local = false;  // The node does not ask the leader whether its state is current.
};

// Errors: bad_request.
[[nodiscard]] Result<ProveArgument> parse_prove_argument(std::string_view json);

}  // namespace paxledger::node
