// Runs a handler for the messages of a group, in threads.
#pragma once

#include "client/coordination/member.hpp"

namespace paxledger::client {

inline constexpr std::uint32_t kConcurrencyMax = 1000;

struct Work {
  std::size_t concurrency = 1;
  // Returns why it has failed, or nothing. It may settle the message itself.
  std::function<std::optional<std::string>(const std::shared_ptr<Message>&)> handle;
  std::function<bool()> must_stop;  // asked often by the calling thread, also while it stops
  std::optional<Duration> idle;     // it stops after so long without a message
};

// Blocks until it must stop and all handlers have returned, and closes the member. A handler whose
// time is up no longer counts against the concurrency. Errors: those of Member::fetch().
[[nodiscard]] Result<void> work(Member& member, const Work& work);

}  // namespace paxledger::client
