// Lets a thread that waits for a call send its request and read the reply itself. That saves waking
// the I/O thread twice.
#pragma once

#include <chrono>
#include <functional>
#include <future>

namespace paxledger::client {

class SocketDriver;

// Make one, start the call, run serve_until(), and then wait for the result in the usual way. Do
// not block before serve_until(), because nobody else serves the client meanwhile.
//
// It has no effect if the client is busy with other calls, which then share packets instead.
class BlockingCall {
 public:
  // After this time the I/O thread continues, so that the caller can look for signals.
  static constexpr auto kServeTimeMax = std::chrono::milliseconds(20);

  BlockingCall();
  BlockingCall(const BlockingCall&) = delete;
  BlockingCall& operator=(const BlockingCall&) = delete;
  ~BlockingCall();

  // Serves the client, and runs its callbacks, until the call has ended or needs no more replies.
  void serve_until(const std::function<bool()>& has_ended);
  // Returns whether serve_until() has anything to do.
  [[nodiscard]] bool has_borrowed() const { return borrowed_ != nullptr; }

  // A driver asks whether this thread is starting a blocking call, and may then lend itself to it.
  [[nodiscard]] static bool is_starting();
  static void lend(SocketDriver& driver);

 private:
  SocketDriver* borrowed_ = nullptr;
};

// Calls `start`, which begins a call and returns its future. Blocks until that has its value.
template <class Start>
auto block_on(const Start& start) {
  BlockingCall call;
  auto future = start();
  call.serve_until(
      [&future] { return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready; });
  return future.get();
}

}  // namespace paxledger::client
