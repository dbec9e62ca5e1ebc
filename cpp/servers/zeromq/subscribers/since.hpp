// Where a reader without a stored place begins.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/os/wall_clock.hpp"
#include "client/bus/all_messages.hpp"
#include "network/config/zeromq_settings.hpp"
#include "network/config/zeromq_since.hpp"

namespace paxledger::zeromq {

// Returns the moment that the entry's `since` names now, if it has one.
[[nodiscard]] inline std::optional<kv::Moment> since_of(const config::ZeromqEntry& entry) {
  if (!entry.since) return std::nullopt;
  if (entry.since == config::kZeromqSinceAll) return client::kSinceAll;
  const Duration now = std::chrono::microseconds(os::wall_now().microseconds());
  const auto microseconds = (now - std::min(now, *entry.since)) / std::chrono::microseconds(1);
  return kv::Moment{.time = Timestamp(static_cast<std::uint64_t>(microseconds))};
}

}  // namespace paxledger::zeromq
