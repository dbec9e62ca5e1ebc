// What a node refuses because messages are runs, from cluster version 6 on (docs/decisions/0160).
//
// Rules:
//  T1. A command or a turn waits while its topic is converted. A Settle and a plain transaction
//      pass, so members finish what they hold.
//  T2. No client puts `message/N` or `published`. A mirror and an adopted snapshot may have any
//  key. T3. A request that only works while messages are keys gets Reason::client_too_old. A read
//  is
//      checked against the state that would answer it, because the version may rise while it waits.
//  T4. A client of 0.6.0 gets no proof of the runs. Its backup would succeed, and lack all
//  messages.
#pragma once

#include "core/engine/io.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/state_machine.hpp"

namespace paxledger::engine {

// Errors of both: overloaded (T1), bad_request (T2 and T3).
[[nodiscard]] Result<void> check_topic_use(const kv::Command& command,
                                           const kv::StateMachine& store);
[[nodiscard]] Result<void> check_topic_use(const ClientRead& read, const kv::StateMachine& store);
// T4. `tree` is the state that would be proven. Errors: bad_request.
[[nodiscard]] Result<void> check_topic_use(const Prove& prove, const kv::Tree& tree);

}  // namespace paxledger::engine
