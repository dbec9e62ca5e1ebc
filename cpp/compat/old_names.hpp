// The names that 6ae62e5 gave to fields of the status and to metrics.
#pragma once

#include <string>
#include <string_view>

namespace paxledger::compat {

// The JSON of one node's status, with the old fields beside their successors. Text that is no JSON
// object comes back unchanged.
[[nodiscard]] std::string with_old_status_fields(std::string_view json);

// The text of /metrics, followed by the old metrics.
[[nodiscard]] std::string with_old_metrics(std::string text);

}  // namespace paxledger::compat
