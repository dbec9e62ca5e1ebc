// Finds out whether an edit of a topic would delete messages that a group has not finished.
#pragma once

#include <optional>
#include <string>

#include "client/bus/topics.hpp"

namespace paxledger::cli {

// The group that would lose the most. Its messages are waiting, held, delayed or dead.
struct LostJobs {
  std::string group;
  std::uint64_t count = 0;
};

// Counts what goes at once if the topic gets `retention`, and loses `deleted_group`. A retention
// without any limit stands for no change. Errors: those of a read.
[[nodiscard]] Result<LostJobs> count_lost_jobs(client::Client& client, const std::string& topic,
                                               const kv::Retention& retention,
                                               const std::optional<std::string>& deleted_group);

}  // namespace paxledger::cli
