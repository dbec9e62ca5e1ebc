// Who may do what in a cluster with keys.
#pragma once

#include <optional>
#include <string_view>

#include "base/result.hpp"
#include "core/kv/state_machine.hpp"
#include "core/kv/user.hpp"
#include "network/config/configuration.hpp"
#include "network/wire/client/client_messages.hpp"

namespace paxledger::node {

// The owner of a public key: a node, which may do everything, or a user of the replicated state who
// has not expired by `now`.
[[nodiscard]] std::optional<kv::User> find_user(std::string_view key,
                                                const config::Configuration& configuration,
                                                const kv::StateMachine& state, ClusterTime now);

// Whether the owner of this key may do this. Errors: unauthorized; no_quorum, if the state lacks
// the session, or the revision of a receipt.
[[nodiscard]] Result<void> check_access(std::string_view key,
                                        const config::Configuration& configuration,
                                        const kv::StateMachine& state, ClusterTime now,
                                        const wire::ClientRequest& request);

// Refuses a locked etcd front (core/kv/commands/front_lock.hpp) its settings, and the commands of
// its clients. `key` is empty in a cluster without keys. Errors: unauthorized.
[[nodiscard]] Result<void> check_front(std::string_view key, const kv::StateMachine& state,
                                       const wire::ClientRequest& request);

// Whether a lease of `owner` belongs to the user with this key.
[[nodiscard]] inline bool owns_lease(const kv::User& user, std::string_view key,
                                     std::string_view owner) {
  return owner == key || (owner == kv::kSharedOwner && !user.is_confined());
}

}  // namespace paxledger::node
