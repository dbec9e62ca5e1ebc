// The steps of planner.hpp for plain keys, up to the plan.
#pragma once

#include "undo/requests.hpp"

namespace paxledger::undo {

// `cluster` may be null only with a backup.
[[nodiscard]] Result<KeyPlan> make_key_plan(client::Client* cluster, Destination& destination,
                                            KeyRequest wanted, const Dialog& dialog);

}  // namespace paxledger::undo
