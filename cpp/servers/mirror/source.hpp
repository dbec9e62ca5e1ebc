// Which etcd a command means, and whether a cluster can mirror it.
#pragma once

#include <optional>
#include <string>

#include "client/history/read_mirror.hpp"
#include "etcd/client/client.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::mirror {

inline constexpr const char* kHowToBeginAnew =
    "The history up to here stays readable. For the writes that etcd has lost, run `paxledger "
    "undo` with "
    "--into-etcd --force --only deleted, and with the mirror's last revision as --since. To begin "
    "anew, run `paxledger mirror start` in an empty folder";

// Completes what options have `given` from the section `mirror` of the configuration. Without
// either, the endpoints are those of the mark, and the credentials those of ETCDCTL_*.
// Errors: configuration.
[[nodiscard]] Result<config::EtcdAccess> complete_access(
    config::EtcdAccess given, const std::optional<config::Configuration>& configuration,
    const std::optional<kv::MirrorMark>& mark);

// Checks that the user may read all keys, and that all members which answer are of one etcd.
// Errors: those of etcd::Client.
[[nodiscard]] Result<void> check_source(const config::EtcdAccess& access);

// Errors: pruned or configuration, unless etcd has the named revision; those of etcd::Client.
[[nodiscard]] Result<void> check_start(const config::EtcdAccess& access,
                                       const config::MirrorStart& since);

// Errors: configuration, unless the cluster is a mirror.
[[nodiscard]] Result<void> check_is_mirror(const client::MirrorView& view);
// Errors: configuration, unless the cluster is a mirror or has never had a write.
[[nodiscard]] Result<void> check_can_mirror(const client::MirrorView& view);

// Returns the error for an etcd whose past differs from that of its mirror: unverified.
[[nodiscard]] Error contradiction(const std::string& evidence);

}  // namespace paxledger::mirror
