#include "base/async.hpp"

namespace paxledger {

// Records a call of suspend() that is under way on this thread. The record is on the stack, because
// another thread may free the coroutine and its Suspension before that call returns.
struct Suspension::Call {
  explicit Call(const Suspension* its_suspension)
      : suspension(its_suspension), outer(std::exchange(innermost, this)) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  ~Call() { innermost = outer; }

  static inline thread_local Call* innermost = nullptr;

  const Suspension* suspension;
  Call* outer;
  bool has_ended = false;
};

bool Suspension::suspend(std::coroutine_handle<> coroutine, const std::function<void()>& start) {
  Call call(this);
  coroutine_ = coroutine;
  call_ = &call;
  start();
  return !call.has_ended;
}

std::coroutine_handle<> Suspension::end() const noexcept {
  for (Call* call = Call::innermost; call != nullptr; call = call->outer) {
    // Either address alone may have been used again.
    if (call != call_ || call->suspension != this) continue;
    call->has_ended = true;
    return std::noop_coroutine();
  }
  return coroutine_;
}

}  // namespace paxledger
