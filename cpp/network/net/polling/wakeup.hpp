// Wakes a polling thread, and passes items to it.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "base/try.hpp"

namespace paxledger::net {

// An eventfd: wake() makes fd() readable until clear(). Both may be called from any thread.
class Wakeup {
 public:
  // Errors: io.
  static Result<Wakeup> create();

  void wake() const;
  void clear() const;
  [[nodiscard]] int fd() const { return fd_.get(); }

 private:
  explicit Wakeup(os::Descriptor fd) : fd_(std::move(fd)) {}
  os::Descriptor fd_;
};

// A bounded queue with many writers and one reader, which polls fd().
//
// Invariant: whenever the queue is not empty, fd() is readable or a writer is about to make it so.
template <class T>
class Mailbox {
 public:
  // Errors: io.
  static Result<std::unique_ptr<Mailbox>> create(std::size_t items_max) {
    ASSIGN_OR_RETURN(wakeup, Wakeup::create());
    return std::make_unique<Mailbox>(std::move(wakeup), items_max);
  }

  Mailbox(Wakeup wakeup, std::size_t items_max)
      : wakeup_(std::move(wakeup)), items_max_(items_max) {}

  // Called by any thread. False, and the item is dropped, if the queue is full.
  [[nodiscard]] bool push(T item) {
    {
      const std::lock_guard lock(mutex_);
      if (items_.size() >= items_max_) return false;
      items_.push_back(std::move(item));
      if (items_.size() > 1) return true;  // the reader has been woken already
    }
    wakeup_.wake();
    return true;
  }

  // Called by the reader. All items in order; may be empty.
  [[nodiscard]] std::vector<T> take_all() {
    wakeup_.clear();  // first, so that an item pushed from here on wakes again
    std::vector<T> taken;
    const std::lock_guard lock(mutex_);
    taken.swap(items_);
    return taken;
  }

  [[nodiscard]] int fd() const { return wakeup_.fd(); }

 private:
  Wakeup wakeup_;
  const std::size_t items_max_;
  std::mutex mutex_;
  std::vector<T> items_;
};

}  // namespace paxledger::net
