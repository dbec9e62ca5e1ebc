// Says on standard error why a diff or an undo has found nothing. A hint reads at most one page of
// the history, and is left out if it cannot be checked.
#pragma once

#include <string>

#include "client/keys/undo.hpp"

namespace paxledger::cli {

void hint_at_unused_prefix(client::Client& client, const client::CallOptions& call,
                           const std::string& prefix);

// A key that was created and deleted between two moments is no difference between them.
void hint_at_short_lived_keys(client::Client& client, const client::UndoQuery& query,
                              const client::Undo& undo);

}  // namespace paxledger::cli
