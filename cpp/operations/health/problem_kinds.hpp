// The kinds of problems that need attention.
#pragma once

#include <array>
#include <string_view>

namespace paxledger::health {

// The worst comes first. docs/guide/troubleshooting.md has a section and an alert for each kind.
inline constexpr auto kProblemKinds = std::to_array<std::string_view>({
    "directory_deleted",
    "lost_writes",
    "history_differs",
    "mirror_differs",
    "disk_full",
    "disk_at_reserve",
    "disk_stalled",
    "loses_data",
    "writes_stalled",
    "data_full",
    "topic_at_budget",
    "group_blocked",
    "messages_lost",
    "history_lost",
    "crashing",
    "down",
    "front_down",
    "zeromq_down",
    "zeromq_blocked",
    "zeromq_unconnected",
    "zeromq_refused",
    "zeromq_gap",
    "subscriber_overtaken",
    "mirror_behind",
    "cut_off",
    "repairing",
    "non_voting",
    "behind",
    "messages_missing",
    "thread_stalled",
    "wrong_peer",
    "history_waiting",
    "history_unconfirmed",
    "repair_failed",
    "snapshot_failed",
    "pruning_failed",
    "carry_failed",
    "scrub_failed",
    "history_filling",
    "data_near_limit",
    "topic_near_budget",
    "disk_fills",
    "subscriber_near_pruning",
    "backlog_at_risk",
    "group_unserved",
    "zeromq_warning",
    "zeromq_lag",
    "unreachable",
    "unheard",
    "old_version",
});

}  // namespace paxledger::health
