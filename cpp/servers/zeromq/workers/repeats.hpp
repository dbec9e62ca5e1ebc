// Jobs that are to be sent again. The front keeps only their numbers, and reads the values of the
// next ones from the topic.
#pragma once

#include "servers/zeromq/services.hpp"
#include "servers/zeromq/workers/job_batch.hpp"

namespace paxledger::zeromq {

class Repeats {
 public:
  // `changed` is called after each read, with the jobs that the topic no longer has.
  Repeats(Services& services, std::string topic, std::function<void(const JobList&)> changed);

  void add(const JobList& jobs) { unread_.append(jobs); }
  // Begins a read, unless enough values wait.
  void read_ahead();
  // Removes all jobs, also those that are being read.
  [[nodiscard]] JobList take_all();

  // The caller removes the jobs that it has sent.
  [[nodiscard]] JobBatches& loaded() { return loaded_; }
  [[nodiscard]] std::uint64_t size() const;
  // Returns why the last read has failed, or an empty text.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  void on_read(const Result<client::LoadedMessages>& read);

  Services& services_;
  const std::string topic_;
  const std::function<void(const JobList&)> changed_;
  Callbacks callbacks_{services_.loop};

  // The jobs, in their order.
  JobBatches loaded_;
  JobList reading_;
  JobList unread_;

  std::string problem_;
  Instant paused_until_;
};

}  // namespace paxledger::zeromq
