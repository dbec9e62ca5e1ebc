// A queue of message numbers. Those of one batch are consecutive, and take one element together.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

#include "base/ids.hpp"
#include "base/invariant.hpp"

namespace paxledger::zeromq {

class NumberRuns {
 public:
  void push_back(Revision number) {
    if (runs_.empty() || runs_.back().first + (end_ - runs_.back().index) != number.value()) {
      runs_.push_back({end_, number.value()});
    }
    ++end_;
  }
  void remove_first(std::uint64_t count) {
    invariant(count <= size(), "only numbers that were added are removed");
    begin_ += count;
    while (runs_.size() > 1 && runs_[1].index <= begin_) runs_.pop_front();
  }
  void remove_last(std::uint64_t count) {
    invariant(count <= size(), "only numbers that were added are removed");
    end_ -= count;
    while (!runs_.empty() && runs_.back().index >= end_) runs_.pop_back();
  }

  [[nodiscard]] std::uint64_t size() const { return end_ - begin_; }
  [[nodiscard]] Revision at(std::uint64_t position) const {
    invariant(position < size(), "the queue has this position");
    const std::uint64_t index = begin_ + position;
    const Run& run = *std::prev(std::ranges::upper_bound(runs_, index, {}, &Run::index));
    return Revision(run.first + (index - run.index));
  }

 private:
  // An index counts all numbers that were ever added. A run ends where the next one begins.
  struct Run {
    std::uint64_t index = 0;
    std::uint64_t first = 0;  // the number at that index
  };

  std::deque<Run> runs_;
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
};

}  // namespace paxledger::zeromq
