// What the commands that read the past say on a mirror, or on a cluster that was one.
#pragma once

#include <string>
#include <vector>

#include "client/keys/known_period.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {

struct ExplainedPeriod : client::KnownPeriod {
  kv::Gaps gaps;
  bool is_of_mirror = false;

  // Returns the members of a JSON answer, with "mirror" and "warnings" where they apply.
  [[nodiscard]] Json added_to(Json members) const;
};

// Fits the period to the known states, and says on standard error what the reader must know. On
// other clusters it changes and says nothing. Errors: those of a read.
[[nodiscard]] Result<ExplainedPeriod> explain_period(client::Client& client,
                                                     const client::CallOptions& call,
                                                     const kv::Moment& since,
                                                     const kv::Moment& until);

}  // namespace paxledger::cli
