// What the commands that read the past say on a mirror, or on a cluster that was one.
#pragma once

#include <string>
#include <vector>

#include "client/history/known_period.hpp"
#include "client/history/outages.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {

struct ExplainedPeriod : client::KnownPeriod {
  kv::Gaps gaps;
  bool is_of_mirror = false;
  client::Outages outages;

  // Returns the members of a JSON answer, with "mirror" and "warnings" where they apply.
  [[nodiscard]] Json added_to(Json members) const;
};

// What a command lists. Bursts say by themselves which of them have no times.
enum class Listed : std::uint8_t { changes, bursts };

// Fits the period to the known states, and says on standard error what the reader must know. On
// other clusters it changes and says nothing. Errors: those of a read.
[[nodiscard]] Result<ExplainedPeriod> explain_period(client::Client& client,
                                                     const client::CallOptions& call,
                                                     const kv::Moment& since,
                                                     const kv::Moment& until,
                                                     Listed listed = Listed::changes);

// Waits a few seconds for a report that the mirror has all that etcd had at the time of this call.
// Returns false without one, and true at once if the cluster is not a mirror.
[[nodiscard]] bool await_current_mirror(client::Client& client);

}  // namespace paxledger::cli
