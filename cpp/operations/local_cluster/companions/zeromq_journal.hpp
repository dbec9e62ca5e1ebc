// What the commands know of the journal of the ZeroMQ front, and of the messages in it.
//
// The journal survives the front, and the next one stores what it holds. So a command may end a
// front at any time, except one whose messages no later front would find.
#pragma once

#include <functional>
#include <string>

#include "base/result.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/companions/companion.hpp"

namespace paxledger::local_cluster {

// Whether the journal may hold messages. Only after a clean stop of the front is that certain.
[[nodiscard]] bool journal_may_hold_messages(const config::Configuration& configuration);

// Returns advice if an edit has left messages in the journal of `earlier`, or else an empty text.
[[nodiscard]] std::string journal_left_behind(const config::Configuration& earlier,
                                              const config::Configuration& now);

// Waits while a front stores the messages that no later front would find. Errors: io, if it cannot.
[[nodiscard]] Result<void> check_front_may_end(const CompanionHost& host);

// Runs a step that ends the front. It first gives the front a short time to store its messages, and
// afterwards tells the host of those that are left.
[[nodiscard]] Result<void> end_front_with(const CompanionHost& host,
                                          const std::function<Result<void>()>& step);

}  // namespace paxledger::local_cluster
