// The state that the watches, leases, locks and members of one client share: a lock, timers, and
// the renewals of their leases.
//
// These objects outlive the call that made them, and may outlive their client. So they keep the
// Background alive instead, and ask client() before each request.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "client/transport/client.hpp"
#include "client/transport/renewals.hpp"

namespace paxledger::client {

class PublishJoiner;

// One mutex guards all those objects. Their callbacks run under it, on any thread, and must return
// soon.
class Background : public std::enable_shared_from_this<Background> {
 public:
  explicit Background(Client& client) : host_(&client.host()), client_(&client) {}

  // host(), now() and lease_now() need no lock, and also work after the client has closed.
  [[nodiscard]] Host& host() const { return *host_; }
  [[nodiscard]] Clock::time_point now() const { return host_->now(); }
  [[nodiscard]] LeaseClock::time_point lease_now() const { return host_->lease_now(); }

  [[nodiscard]] std::unique_lock<std::recursive_mutex> lock() { return std::unique_lock(mutex_); }

  // Returns null once the client has begun to close. This and the next two need the lock.
  [[nodiscard]] Client* client() const { return client_; }
  [[nodiscard]] Renewals& renewals() { return renewals_; }
  // Runs the task under the lock: after the delay, or when the client has closed.
  // Precondition: client() is not null.
  void after(Duration delay, std::function<void()> task);
  // Null until the first publish (client/bus/publish_joiner.hpp). It needs the lock.
  [[nodiscard]] std::shared_ptr<PublishJoiner>& joiner() { return joiner_; }
  // Wraps a callback for the client, so that it runs under the lock.
  template <class Callback>
  auto locked(Callback callback) {
    return [self = shared_from_this(), callback = std::move(callback)](auto&& result) {
      const auto held = self->lock();
      callback(std::forward<decltype(result)>(result));
    };
  }

  // Returns the leases that the client should revoke on its way out. Idempotent.
  std::vector<LeaseId> begin_close();
  void stop();

 private:
  Host* const host_;
  std::recursive_mutex mutex_;
  Client* client_;
  Renewals renewals_{*this};
  std::shared_ptr<PublishJoiner> joiner_;
  std::unique_ptr<TaskQueue> timers_;  // No file can hold these up.
};

[[nodiscard]] inline Error client_was_closed() {
  return {ErrorCode::shutting_down, "the client was closed", Reason::closed};
}

// Returns whether a request that failed with this code may succeed later.
[[nodiscard]] constexpr bool is_retryable(ErrorCode code) {
  return is_refusal(code) || code == ErrorCode::timeout || code == ErrorCode::io;
}

// Callbacks that wait for one thing. A caller that gave up leaves its callback here, so beyond
// `most` the oldest is called early. Callers must look again.
class Waiters {
 public:
  void add(std::function<void()> waiter, std::size_t most = 64);
  void wake();

 private:
  std::vector<std::function<void()>> waiters_;
};

// Waits until `holds()`, and returns whether it does. `enlist(waiter)` adds a waiter for that.
template <class Holds, class Enlist>
bool block_until(Holds holds, Enlist enlist, std::optional<Duration> timeout) {
  const auto until = Clock::now() + timeout.value_or(Duration());
  while (!holds()) {
    if (timeout && Clock::now() >= until) return false;
    const auto woken = as_future<bool>([&](const auto& done) { enlist([done] { done(true); }); });
    if (timeout) {
      woken.wait_until(until);
    } else {
      woken.wait();
    }
  }
  return true;
}

}  // namespace paxledger::client
