// The guards of a write, as Python passes them.
#pragma once

#include <tuple>
#include <vector>

#include "casters.hpp"
#include "client/coordination/locks.hpp"

namespace paxledger::bindings {

// The first fields of recipes::Claim.
using Guards = const std::vector<std::tuple<pybind11::bytes, Revision, LeaseId, pybind11::bytes>>&;

[[nodiscard]] inline std::vector<client::Guard> guards_of(Guards claims) {
  std::vector<client::Guard> guards;
  for (const auto& [key, token, lease, open_key] : claims) {
    guards.push_back(client::guard_of({key, token, lease, open_key}));
    const bool is_lock = std::string_view(open_key).empty();
    if (is_lock) guards.back().lost.message += ". To write without the lock, pass guard=None";
  }
  return guards;
}

}  // namespace paxledger::bindings
