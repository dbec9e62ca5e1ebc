// How long to wait before something that was lost is sent once more.
#pragma once

#include <algorithm>

#include "base/time.hpp"

namespace paxledger::paxos {

// One interval for the first three resends, two for the next three, and four from then on. On a
// lossy link, a few losses in a row are chance, and everything behind them waits.
[[nodiscard]] inline Duration back_off(Duration interval, int resends) {
  return interval * (1 << std::min(resends / 3, 2));
}

}  // namespace paxledger::paxos
