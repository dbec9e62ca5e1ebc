// A fork has the objects of its parent, but not their threads, and their mutexes may be locked for
// ever. So it neither uses nor destroys them.
#pragma once

#include <pthread.h>

#include <atomic>
#include <memory>
#include <tuple>

#include "base/invariant.hpp"

namespace paxledger::client {

// Differs in a process and in each of its forks.
[[nodiscard]] inline unsigned fork_generation() {
  static std::atomic<unsigned> generation = 0;
  static const int failure = ::pthread_atfork(nullptr, nullptr, [] { ++generation; });
  invariant(failure == 0, "there is memory for a fork handler");
  return generation;
}

// Shares an object. In a fork, a use of it calls `refuse`, which throws.
template <class Object, void (*refuse)()>
class OwnProcess {
 public:
  explicit OwnProcess(std::shared_ptr<Object> object)
      : object_(std::make_unique<std::shared_ptr<Object>>(std::move(object))) {}
  OwnProcess(OwnProcess&&) noexcept = default;
  ~OwnProcess() {
    if (is_forked()) std::ignore = object_.release();
  }

  [[nodiscard]] bool is_forked() const { return generation_ != fork_generation(); }
  [[nodiscard]] const std::shared_ptr<Object>& shared() const {
    if (is_forked()) refuse();
    return *object_;
  }
  Object& operator*() const { return *shared(); }
  Object* operator->() const { return &**this; }
  // Also works in a fork. Use only what never changes, and takes no lock.
  [[nodiscard]] const Object& frozen() const { return **object_; }
  // Shares another object, which belongs to the same process as this one.
  template <class Other>
  [[nodiscard]] OwnProcess<Other, refuse> sibling(std::shared_ptr<Other> other) const {
    OwnProcess<Other, refuse> shared(std::move(other));
    shared.generation_ = generation_;
    return shared;
  }

 private:
  template <class, void (*)()>
  friend class OwnProcess;

  unsigned generation_ = fork_generation();
  std::unique_ptr<std::shared_ptr<Object>> object_;
};

}  // namespace paxledger::client
