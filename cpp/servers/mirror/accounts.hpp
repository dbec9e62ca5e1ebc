// Keeps the users and roles of etcd in the mirror, where the fronts find them after a promotion.
//
// Only a snapshot has the hashes of the passwords, and only etcd's role `root` may take one.
// Without it, the mirror has authentication on and no user, so that protection never gets weaker.
#pragma once

#include <optional>

#include "client/transport/client.hpp"
#include "etcd/client/client.hpp"
#include "etcd/store/settings.hpp"

namespace paxledger::mirror {

// Errors: those of a read; damaged.
[[nodiscard]] Result<etcd::Settings> read_accounts(client::Client& ledger);

// Tells whether these are the accounts that etcd has now. Errors: those of etcd::Client.
[[nodiscard]] Result<bool> are_current(const etcd::Settings& accounts, etcd::Client& etcd);

// Takes a snapshot only if they have changed. Returns why they could not be copied, if so.
// Errors: those of the cluster.
[[nodiscard]] Result<std::optional<Error>> copy_accounts(etcd::Client& etcd, client::Client& ledger,
                                                         config::DiskReserve reserve);

}  // namespace paxledger::mirror
