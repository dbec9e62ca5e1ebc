#include "servers/zeromq/workers/job_list.hpp"

#include "base/invariant.hpp"
#include "core/kv/topics/reading.hpp"

namespace paxledger::zeromq {
namespace {

bool can_join(const JobSpan& first, const JobSpan& second) {
  return first.numbers.last.next() == second.numbers.first && first.strikes == second.strikes &&
         first.state == second.state &&
         first.numbers.size() + second.numbers.size() <= kv::kBatchMessagesMax &&
         first.bytes + second.bytes <= kv::kMessageBytesAtOnceMax;
}

}  // namespace

JobList& JobList::operator=(JobList&& other) noexcept {
  JobList taken(std::move(other));
  swap(taken);
  return *this;
}

void JobList::swap(JobList& other) noexcept {
  spans_.swap(other.spans_);
  std::swap(size_, other.size_);
  std::swap(bytes_, other.bytes_);
}

void JobList::push_back(const JobSpan& span) {
  size_ += span.numbers.size();
  bytes_ += span.bytes;
  if (spans_.empty() || !can_join(spans_.back(), span)) return spans_.push_back(span);
  spans_.back().numbers.last = span.numbers.last;
  spans_.back().bytes += span.bytes;
}

void JobList::append(const JobList& other) {
  for (const JobSpan& span : other.spans_) push_back(span);
}

JobSpan JobList::pop_front(std::uint64_t count_max) {
  JobSpan& rest = spans_.front();
  JobSpan taken = rest;
  if (count_max >= rest.numbers.size()) {
    spans_.pop_front();
  } else {
    taken.numbers.last = taken.numbers.first.plus(count_max - 1);
    taken.bytes = rest.bytes * count_max / rest.numbers.size();
    rest.numbers.first = taken.numbers.last.next();
    rest.bytes -= taken.bytes;
  }
  size_ -= taken.numbers.size();
  bytes_ -= taken.bytes;
  return taken;
}

void JobList::move_front_to(JobList& other, std::uint64_t count) {
  invariant(count <= size_, "a list has the jobs that are moved");
  while (count > 0) {
    const JobSpan span = pop_front(count);
    count -= span.numbers.size();
    other.push_back(span);
  }
}

void JobList::set_strikes(std::uint32_t strikes) {
  for (JobSpan& span : spans_) span.strikes = strikes;
}

void JobList::set_state(JobSpan::State state) {
  for (JobSpan& span : spans_) span.state = state;
}

}  // namespace paxledger::zeromq
