// The check of HTTP's header Host, for pages that have no token.
#pragma once

#include <string_view>

namespace paxledger::net {

// Returns whether a web page could have pointed this name at the loopback address (DNS rebinding).
// `authority` is the value of the header, and `own_host` a further name that the server has.
[[nodiscard]] bool is_foreign_host(std::string_view authority, std::string_view own_host = {});

}  // namespace paxledger::net
