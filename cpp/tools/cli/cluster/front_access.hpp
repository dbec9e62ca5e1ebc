// Whom the etcd fronts that `paxledger up` starts on this machine let in.
#pragma once

#include <string>

#include "tools/cli/connection.hpp"

namespace paxledger::cli {

struct FrontAccess {
  bool serves_nobody = false;
  std::string text;  // One sentence says who gets in, or what to do.
};

// Precondition: the connection has a configuration. Errors: those of Owners::read(), and of reading
// the credentials of the fronts.
[[nodiscard]] Result<FrontAccess> read_front_access(const Connection& connection);

// Returns the line that `up` and `restart` add to their result, or nothing if this machine has no
// front. Warns of variables that are meant for etcd, which these fronts do not read.
[[nodiscard]] std::string report_front_access(const config::Configuration& configuration);

}  // namespace paxledger::cli
