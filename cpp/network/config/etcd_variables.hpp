// Tells which variables ETCD_* must not be ignored, for `paxledger etcd` and `paxledger up`.
#pragma once

#include <string_view>

namespace paxledger::config {

// Returns whether the variable looks like a request for authentication, TLS, or a limit of the data
// or the history. It judges by the name, so that it also finds misspelt variables and those of
// wrappers. A value such as `false` asks for nothing.
[[nodiscard]] bool asks_etcd_for_protection(std::string_view variable, std::string_view value);

}  // namespace paxledger::config
