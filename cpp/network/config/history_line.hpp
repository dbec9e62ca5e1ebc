// The line with which a new cluster.yaml shows the default of `history`.
#pragma once

#include <string_view>

namespace paxledger::config {

inline constexpr std::string_view kHistoryLine =
    "history: keep          # every change stays on disk; a limit such as 30d or 100GB frees "
    "space\n";

}  // namespace paxledger::config
