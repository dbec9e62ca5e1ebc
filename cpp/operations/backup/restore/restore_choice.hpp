// The protections that the user of a restore has given up.
#pragma once

#include <string_view>

#include "base/result.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::backup {

struct RestoreChoice {
  bool lower_revisions = false;  // See EarlierData::lower_revisions.
  bool keeps_revision = false;   // The revision of etcd's snapshot continues, without a jump.
  bool accepts_loss = false;     // See EarlierData::accepts_loss.
  bool is_insecure = false;      // Protected data may go into an unsecured cluster.
};

// Call it for a file with protected data. `reason` continues "the file". Errors: configuration.
[[nodiscard]] Result<void> check_stays_protected(const config::Configuration& configuration,
                                                 const RestoreChoice& choice,
                                                 std::string_view reason);

}  // namespace paxledger::backup
