// Runs a handler for the messages (jobs) of a consumer group, in threads.
//
// Each thread fetches one message, calls the handler, and settles the message as done or failed.
// The client's own threads renew the lease meanwhile. Nothing here interrupts a handler, not even
// if its message is lost; holdings.hpp explains what happens to the job then.
#pragma once

#include "client/bus/member.hpp"

namespace paxledger::client {

inline constexpr std::uint32_t kConcurrencyMax = 1000;

struct JobFailure {
  std::string error;
  bool is_data_limit = false;  // The cluster had no room for a write, which uses up no attempt.
};

struct Work {
  std::size_t concurrency = 1;
  // Returns why it has failed, or nothing. It may settle the message itself.
  std::function<std::optional<JobFailure>(const std::shared_ptr<Message>&)> handle;
  // The calling thread asks this often, also while it waits for the last handlers.
  std::function<bool()> must_stop;
  // The calling thread passes a sentence when a job hangs, dies or may run again, or the worker
  // cannot work.
  std::function<void(const std::string&)> warn;
};

// Blocks until it must stop or the member is idle, and all handlers have returned. Then it closes
// the member. A handler whose time is up no longer counts against the concurrency. Open the member
// with `keeps_overdue`. Errors: those of Member::fetch().
[[nodiscard]] Result<void> work(Member& member, const Work& work);

}  // namespace paxledger::client
