// The guards of a write, as Python passes them.
#pragma once

#include <tuple>
#include <vector>

#include "casters.hpp"
#include "client/coordination/locks.hpp"
#include "completion.hpp"

namespace paxledger::bindings {

// The fields of recipes::Claim, and for a message its hold.
using Guards = const std::vector<
    std::tuple<pybind11::bytes, Revision, LeaseId, Revision, const Handle<client::Hold>*>>&;

[[nodiscard]] inline std::vector<client::Guard> guards_of(Guards claims) {
  std::vector<client::Guard> guards;
  for (const auto& [key, token, lease, message, hold] : claims) {
    // A fork cannot know what its parent has done since, so only the cluster checks its guards.
    const bool asks_hold = hold != nullptr && !hold->is_forked();
    guards.push_back(asks_hold ? (*hold)->guard() : client::guard_of({key, token, lease, message}));
    const bool is_lock = message == Revision(0);
    if (is_lock) guards.back().lost.message += ". To write without the lock, pass guard=None";
  }
  return guards;
}

}  // namespace paxledger::bindings
