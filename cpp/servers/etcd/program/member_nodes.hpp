// Finds the node beside each member, for MoveLeader and for the leader that Status reports.
#pragma once

#include <optional>

#include "network/config/configuration.hpp"
#include "servers/etcd/program/flags.hpp"

namespace paxledger::etcd {

// Fills `flags.front.member_nodes`. A member belongs to the node for which `paxledger up` has
// started it, or else to the only node on its host. Precondition: settle() has run.
void find_member_nodes(Flags& flags, const std::optional<config::Configuration>& configuration);

}  // namespace paxledger::etcd
