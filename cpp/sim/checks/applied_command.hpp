// A decided command, just after it has run.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

#include "core/kv/state_machine.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

struct AppliedCommand {
  const kv::Command& command;
  const kv::Effect& effect;
  std::span<const Model::Change> changes;  // its own, as the model has them
  Revision began_at;                       // the revision before it
  kv::Location at;                         // of its first message
  std::uint64_t time = 0;                  // cluster time in µs
  const kv::StateMachine& store;
  const Model::State& keys;

  // Tells whether the command has named this change itself, so that it is not the work of a topic.
  [[nodiscard]] bool names(std::string_view key) const {
    return std::ranges::any_of(effect.changes, [key](const kv::Change& change) {
      const kv::Tree changed(change.after.get() != nullptr ? change.after : change.before);
      return !change.is_computed && changed.find(key);
    });
  }
};

}  // namespace paxledger::sim
