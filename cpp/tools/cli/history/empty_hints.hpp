// Says on standard error why a diff or an undo has found nothing. A hint reads at most one page of
// the history, and never makes the command fail.
#pragma once

#include <string>

#include "client/history/undo.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {

// Errors: not_found, if neither the present keys nor the kept history have this prefix.
[[nodiscard]] Result<void> check_prefix_is_used(client::Client& client,
                                                const client::CallOptions& call,
                                                const std::string& prefix);

// An unknown name is no error, because removed users and those of etcd fronts have a history too.
void hint_at_unknown_user(const Connection& connection, const std::string& name);

// A key that was created and deleted between two moments is no difference between them.
void hint_at_short_lived_keys(client::Client& client, const client::UndoQuery& query,
                              const client::Undo& undo);

// Says since when the keys are as they were, if they have changed in between. Precondition: the
// plan is empty.
void hint_at_earlier_undo(client::Client& client, const client::UndoQuery& query,
                          const client::Undo& undo);

}  // namespace paxledger::cli
