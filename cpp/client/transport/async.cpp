#include "client/transport/async.hpp"

namespace paxledger::client {
namespace {

// A call of Suspension::suspend() that is under way on this thread. The record is on the stack,
// because another thread may free the coroutine and its Suspension before that call returns.
struct SuspendCall {
  explicit SuspendCall(const Suspension* its_suspension)
      : suspension(its_suspension), outer(std::exchange(innermost, this)) {}
  SuspendCall(const SuspendCall&) = delete;
  SuspendCall& operator=(const SuspendCall&) = delete;
  ~SuspendCall() { innermost = outer; }

  static inline thread_local SuspendCall* innermost = nullptr;

  const Suspension* suspension;
  SuspendCall* outer;
  bool is_resumed = false;
};

}  // namespace

bool Suspension::suspend(std::coroutine_handle<> coroutine, const std::function<void()>& start) {
  coroutine_ = coroutine;
  SuspendCall call(this);
  start();
  return !call.is_resumed;
}

void Suspension::resume() {
  for (SuspendCall* call = SuspendCall::innermost; call != nullptr; call = call->outer) {
    if (call->suspension != this) continue;
    call->is_resumed = true;
    return;
  }
  coroutine_.resume();
}

}  // namespace paxledger::client
