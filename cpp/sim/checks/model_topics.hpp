// The model has no rules for topics: sim/checks/message_list.hpp checks their promises instead. It
// takes over what their commands did, so that it still judges all reads, watches and other
// commands.
#pragma once

#include "core/kv/state_machine.hpp"
#include "sim/checks/model.hpp"

namespace paxledger::sim {

// As Model::run(), for a command that has just had this effect on the store.
[[nodiscard]] Model::Answer run_or_adopt(Model& model, std::string_view command,
                                         const kv::Effect& effect, const kv::StateMachine& store);

}  // namespace paxledger::sim
