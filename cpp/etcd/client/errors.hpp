// Turns the refusals of etcd into the errors that etcd/client/client.hpp lists.
#pragma once

#include <string>

#include "base/result.hpp"
#include "etcd/api/status.hpp"

namespace paxledger::etcd {

// `user` is empty if a certificate names it. Precondition: !status.ok().
[[nodiscard]] Error error_of_status(const Status& status, const std::string& user);

// Tells whether the call had no effect, and may succeed with a new token.
[[nodiscard]] bool wants_new_token(const Status& status);

[[nodiscard]] Error malformed_answer();

}  // namespace paxledger::etcd
