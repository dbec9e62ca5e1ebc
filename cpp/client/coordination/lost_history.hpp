// Tells a reader whether the history that it waits for can still come back by itself.
#pragma once

#include <functional>
#include <variant>

#include "client/transport/async_calls.hpp"
#include "client/transport/background.hpp"

namespace paxledger::client {

// A poll for changes, or a function that makes any other read with the given options.
using ReadAgain = std::function<Async<ErrorCode>(CallOptions)>;
using PastRead = std::variant<kv::ChangeQuery, ReadAgain>;

// Call it under the lock of the background, after `query` has failed with `cause`. Returns the
// error `damaged` if that was `repairing` because all nodes have lost the history, and no repair is
// under way. Otherwise it returns `cause`.
Async<Error> explain_failed_poll(Background& background, PastRead query, CallOptions call,
                                 Error cause);

}  // namespace paxledger::client
