// Makes a running ZeroMQ front take over the edits of cluster.yaml, so that its programs keep their
// connections.
//
// The front reads its record (operations/local_cluster/edits/records.hpp), not cluster.yaml. A
// reload rewrites the record, sends SIGHUP, and waits until the front's report counts that. So the
// record always has what the front runs with, also for its restart after a crash.
#pragma once

#include <filesystem>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/companions/companion.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// Whether a reload would do: the process runs `program`, and the settings of its journal stay.
[[nodiscard]] bool front_can_reload(const config::Configuration& configuration,
                                    const Process& process, const std::filesystem::path& program);

// Precondition: front_can_reload(). Errors: configuration, if the front refuses the settings, and
// keeps its old ones; io, if it does not answer within `timeout`.
[[nodiscard]] Result<void> reload_front(const CompanionHost& host, const Process& process,
                                        Duration timeout);

// Follows a start or a reload. Waits briefly while the front stores the journals of removed
// entries, and then fits the rights of its user. Returns whether the front still has anything to
// do.
[[nodiscard]] Result<bool> settle_front(const CompanionHost& host, const Process& process);

}  // namespace paxledger::local_cluster
