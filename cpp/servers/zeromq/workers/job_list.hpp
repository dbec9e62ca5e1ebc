// Jobs without their values, as ranges of numbers. A socket may have a million that can come again.
#pragma once

#include <cstdint>
#include <deque>

#include "core/kv/runs/run.hpp"

namespace paxledger::zeromq {

// Jobs with consecutive numbers and the same past.
struct JobSpan {
  enum class State : std::uint8_t {
    unreceived,  // No socket has given a receipt for them.
    received,
    given_back,  // The group has them again. They only keep a socket's count right.
  };

  kv::NumberRange numbers;
  std::uint64_t bytes = 0;    // of their values; after a split, their share of the whole
  std::uint32_t strikes = 0;  // how many connections have ended with them (trials.hpp)
  State state = State::unreceived;
};

// Invariants:
//  1. No span is empty, or has more than kv::kBatchMessagesMax jobs.
//  2. A span of several jobs has at most kv::kMessageBytesAtOnceMax.
//  3. Moving jobs between lists keeps the sum of their bytes.
class JobList {
 public:
  JobList() = default;
  JobList(const JobList&) = default;
  JobList& operator=(const JobList&) = default;
  // Both leave the other list empty.
  JobList(JobList&& other) noexcept { swap(other); }
  JobList& operator=(JobList&& other) noexcept;
  ~JobList() = default;

  void push_back(const JobSpan& span);
  void append(const JobList& other);
  // Removes up to `count_max` jobs of the first span. Precondition: !empty(), and count_max > 0.
  JobSpan pop_front(std::uint64_t count_max = UINT64_MAX);
  // Precondition: count <= size().
  void move_front_to(JobList& other, std::uint64_t count);

  void set_strikes(std::uint32_t strikes);
  void set_state(JobSpan::State state);

  [[nodiscard]] const std::deque<JobSpan>& spans() const { return spans_; }
  [[nodiscard]] bool empty() const { return spans_.empty(); }
  [[nodiscard]] std::uint64_t size() const { return size_; }  // in jobs
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  void swap(JobList& other) noexcept;

  std::deque<JobSpan> spans_;
  std::uint64_t size_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace paxledger::zeromq
