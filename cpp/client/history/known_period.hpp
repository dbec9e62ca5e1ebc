// Fits a period to the states that a mirror knows, and says what its history lacks.
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "core/kv/mirror/mirror_state.hpp"

namespace paxledger::client {

struct KnownPeriod {
  kv::Moment since;
  kv::Moment until;
  std::vector<std::string> warnings;  // There are none if the mirror has seen the whole period.
};

// A period that begins or ends within a gap grows to include that gap. One that begins before the
// mirror did begins with its first state. Other moments stay as they are, also revision 0.
[[nodiscard]] KnownPeriod known_period(const kv::Gaps& gaps, const kv::Moment& since,
                                       const kv::Moment& until);

// Refuses the period of an undo that begins or ends within a gap, since the undo would take back
// more than was named. The message names the revisions at both ends. The first copy is no such
// gap, because the plan shrinks there. Errors: pruned, with Reason::gap.
[[nodiscard]] Result<void> check_undo_period(const kv::Gaps& gaps, const kv::Moment& since,
                                             const kv::Moment& until);

// Returns the warnings for a mirror that is behind etcd, or that differs from it.
[[nodiscard]] std::vector<std::string> lag_warnings(const kv::MirrorState& mirror);

inline constexpr const char* kMirrorRemark =
    "this is a mirror: the times are those of arrival, and etcd names no author";

}  // namespace paxledger::client
