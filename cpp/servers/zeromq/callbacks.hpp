// Brings callbacks onto the front's loop, and drops those whose owner is gone.
//
// All state of the front belongs to the thread of its loop. The client calls back on other threads,
// and a call cannot be withdrawn when a connection ends.
#pragma once

#include <atomic>
#include <memory>

#include "network/net/polling/loop.hpp"

namespace paxledger::zeromq {

// A member of the object that the callbacks use. The loop must outlive all of them.
class Callbacks {
 public:
  explicit Callbacks(net::Loop& loop) : loop_(&loop) {}
  Callbacks(const Callbacks&) = delete;
  Callbacks& operator=(const Callbacks&) = delete;

  // Returns a function for the loop's own thread, which does nothing once this object is gone.
  template <class Function>
  [[nodiscard]] auto guarded(Function function) const {
    return [alive = std::weak_ptr(alive_), function = std::move(function)](const auto&... values) {
      if (!alive.expired()) function(values...);
    };
  }

  // The same for any thread. The function runs in a later step of the loop.
  template <class Function>
  [[nodiscard]] auto posted(Function function) const {
    return [loop = loop_, safe = guarded(std::move(function))](const auto&... values) {
      loop->post([safe, values...] { safe(values...); });
    };
  }

  // Drops all callbacks that were made so far.
  void drop_all() { alive_ = std::make_shared<bool>(); }

 private:
  net::Loop* loop_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

// Counts the requests that must end before the process does, such as the last write of a place.
class Errands {
 public:
  // Returns the callback of a new one, for any thread.
  [[nodiscard]] auto begin() const {
    ++*count_;
    return [count = count_](const auto& /*outcome*/) { --*count; };
  }
  [[nodiscard]] bool empty() const { return *count_ == 0; }

 private:
  std::shared_ptr<std::atomic<std::size_t>> count_ = std::make_shared<std::atomic<std::size_t>>();
};

}  // namespace paxledger::zeromq
