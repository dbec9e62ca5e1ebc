// Remembers the strikes (trials.hpp) of the jobs that an entry has given back to the group, because
// it had no worker. So a worker that takes long to restart does not save a job that kills it.
#pragma once

#include <algorithm>
#include <vector>

#include "servers/zeromq/workers/job_list.hpp"

namespace paxledger::zeromq {

class StrikeMemory {
 public:
  void remember(const JobList& jobs) {
    std::ranges::copy_if(jobs.spans(), std::back_inserter(spans_),
                         [](const JobSpan& span) { return span.strikes > 0; });
    std::ranges::sort(spans_, {}, last_of);
  }

  // Gives these jobs the strikes that they had.
  void restore(JobList& jobs) const {
    if (spans_.empty()) return;
    for (JobList rest = std::exchange(jobs, {}); !rest.empty();) {
      JobSpan job = rest.pop_front(1);
      const auto found = std::ranges::lower_bound(spans_, job.numbers.first, {}, last_of);
      if (found != spans_.end() && found->numbers.contains(job.numbers.first))
        job.strikes = found->strikes;
      jobs.push_back(job);
    }
  }

  void clear() { spans_ = {}; }

 private:
  static Revision last_of(const JobSpan& span) { return span.numbers.last; }

  std::vector<JobSpan> spans_;  // by rising numbers
};

}  // namespace paxledger::zeromq
