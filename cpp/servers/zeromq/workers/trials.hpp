// Finds the job that kills its PULL workers. It has no I/O and no clock.
//
// A PULL socket does not say which job its program has reached, and a crash looks like a restart.
// So when a connection ends, each job that may come again gets a *strike*. With three strikes, a
// job is a *suspect*, and waits for a *trial*: a new connection gets some suspects and nothing
// else, and the front watches whether it ends.
//
//  1. A trial has half of the jobs with the most strikes. If the connection ends, these get another
//     strike. If it survives, they lose theirs, and it gets all other jobs. So each life of a
//     worker halves the jobs with the most strikes, until one is left.
//  2. That job must end five connections in a row, alone. Each must first survive without any job,
//     each for longer than the last. A worker that is restarted by the clock fails that.
//  3. A last connection must survive another job, the *witness*. If other connections have all the
//     other jobs, one of them must have survived those. A worker that ends after any job, or when
//     it is idle, fails that.
//
// Only then does the job become a dead letter. After a failure in step 2 or 3, the suspects lose
// their strikes, and it takes twice as many to become one. No trial ever settles a job.
#pragma once

#include <optional>
#include <vector>

#include "base/time.hpp"
#include "servers/zeromq/workers/job_list.hpp"

namespace paxledger::zeromq {

// A connection that has ended.
struct WorkerEnd {
  JobList jobs;  // that it may not have finished
  // A trial of this length would have seen it end: twice the time since its first job, in which a
  // trial that it has survived counts once.
  Duration trial_time{};
  bool is_stuck = false;  // It has finished no job, and others waited for room in its queue.
};

class Trials {
 public:
  // What the caller must do.
  struct Orders {
    JobList for_trial;  // Send these to the connection on trial.
    JobList released;   // Send these to any connection.
    JobList dead;
    bool has_survived = false;  // The jobs of the connection on trial lose their strikes.
  };

  // Keeps the suspects, and returns the other jobs.
  [[nodiscard]] JobList admit(const JobList& jobs, Instant now);
  // Gives the jobs their strike, and admits them.
  [[nodiscard]] Orders note_end(const WorkerEnd& end, bool was_on_trial, Instant now);
  // Ends the trial without a result.
  void cancel() { trial_.reset(); }
  // Removes the suspects.
  [[nodiscard]] JobList take_suspects() { return std::exchange(suspects_, {}); }

  [[nodiscard]] bool wants_connection() const { return !trial_ && !suspects_.empty(); }
  // Precondition: wants_connection(), and the caller has one that has never got a job.
  void begin(Instant now);
  [[nodiscard]] bool is_running() const { return trial_.has_value(); }
  // Returns whether the connection on trial should get one job that is no suspect.
  [[nodiscard]] bool wants_witness() const;
  // Call it whenever the connection on trial has got jobs.
  void note_sent(Instant now);
  // `longest_survival` is the longest time for which a present connection has had jobs.
  [[nodiscard]] Orders advance(Instant now, Duration longest_survival = {});

  [[nodiscard]] bool is_suspect(const JobSpan& span) const { return span.strikes >= strikes_max_; }

 private:
  static constexpr std::uint32_t kStrikesOfSuspect = 3;

  enum class Phase : std::uint8_t { idle, sending, watching };
  struct Trial {
    Phase phase = Phase::idle;
    bool is_for_witness = false;
    Instant until;
    Duration length{};  // of the last phase
  };
  // The job of step 2.
  struct Accused {
    Revision number;
    std::uint32_t ends = 0;
    Duration trial_length{};
  };

  // Returns the job with the most strikes, if there is just one.
  [[nodiscard]] std::optional<Revision> only_leader() const;
  [[nodiscard]] JobList take_half_of_leaders();
  [[nodiscard]] JobList release_suspects();
  // Both return the jobs that are no suspects any more.
  [[nodiscard]] JobList accuse(Revision leader);
  [[nodiscard]] JobList acquit_suspects();
  [[nodiscard]] Orders end_trial_by_survival();

  JobList suspects_;
  Instant release_at_;  // if no trial has begun by then
  std::uint32_t strikes_max_ = kStrikesOfSuspect;
  Duration trial_length_{};
  std::optional<Instant> stuck_at_;
  std::optional<Trial> trial_;
  std::optional<Accused> accused_;
};

}  // namespace paxledger::zeromq
