// What `paxledger mirror run` does: it follows etcd through all outages, and compares all keys
// after each gap and at an interval. While another process follows, it stands by.
#pragma once

#include <stop_token>

#include "network/config/mirror_settings.hpp"
#include "servers/mirror/replicator.hpp"

namespace paxledger::mirror {

// Returns after a stop is requested, or once the mirror is promoted. `name` is that of the
// Replicator, and `log` is called from several threads. Errors: contradiction(); and any that keeps
// a new cluster from becoming a mirror.
[[nodiscard]] Result<void> serve(const config::MirrorSettings& settings, client::Client& ledger,
                                 std::uint32_t name, const Log& log, const std::stop_token& stop);

}  // namespace paxledger::mirror
