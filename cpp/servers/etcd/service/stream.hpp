// A streaming call, as a coroutine sees it.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include "base/invariant.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/service/async.hpp"

namespace paxledger::etcd {

class Stream {
 public:
  // The call delivers no further requests while `waiting_max` are queued here.
  Stream(Loop& loop, std::shared_ptr<Call> call, std::size_t waiting_max)
      : call_(std::move(call)), changed_(loop), waiting_max_(waiting_max) {}

  [[nodiscard]] Call& call() const { return *call_; }

  // Each returns false if the call closes first. await_request() also does so after the last
  // request.
  Async<bool> await_request() {
    while (call_->is_open() && requests_.empty() && !has_ended_) co_await changed_.wait();
    co_return call_->is_open() && !requests_.empty();
  }
  Async<bool> await_room() {
    while (call_->is_open() && !call_->has_room()) co_await changed_.wait();
    co_return call_->is_open();
  }
  // The code that sets the flag must call wake().
  Async<bool> await_flag(const bool& flag) {
    while (call_->is_open() && !flag) co_await changed_.wait();
    co_return call_->is_open();
  }
  Async<bool> await_close() {
    while (call_->is_open()) co_await changed_.wait();
    co_return false;
  }

  [[nodiscard]] bool has_request() const { return !requests_.empty(); }
  // Precondition: has_request(), and the method has requests of this kind.
  template <class Kind>
  Kind take() {
    invariant(has_request(), "a request is taken only after it has arrived");
    Kind request = std::get<Kind>(std::move(requests_.front()));
    requests_.pop_front();
    if (requests_.size() + 1 == waiting_max_) call_->pause_requests(false);
    return request;
  }

  // The handler of the call uses these.
  void add(Request request) {
    requests_.push_back(std::move(request));
    if (requests_.size() == waiting_max_) call_->pause_requests(true);
    wake();
  }
  void end_requests() {
    has_ended_ = true;
    wake();
  }
  void wake() { changed_.wake(); }

 private:
  std::shared_ptr<Call> call_;
  Wakeup changed_;
  std::size_t waiting_max_;
  std::deque<Request> requests_;
  bool has_ended_ = false;
};

}  // namespace paxledger::etcd
