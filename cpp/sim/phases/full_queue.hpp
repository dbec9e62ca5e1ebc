// The last phase of some runs: a new cluster with a small data limit gets jobs until it refuses
// them. Workers then get through all jobs, while many fail and the nodes crash. The rules:
//  - The reserve refuses a further group, but no put.
//  - A member can join, gets a lease and at least one job, and can report every failure.
//  - A transaction that acknowledges a job may write as much as the job frees.
//  - Each group gets each job once, and the data stays within its bound.
//  - A purge deletes and counts exactly the jobs that are neither done nor dead.
//  - After a restore, a delayed message waits for the time that it had left.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sim/phases/scripted_cluster.hpp"

namespace paxledger::sim {

class Simulation::FullQueue : ScriptedCluster {
 public:
  explicit FullQueue(Simulation& old) : ScriptedCluster(old, "queue", kLimit), old_(old) {}

  void run();

 private:
  using Action = kv::EditTopic::Action;
  using Edit = kv::EditTopic::Edit;
  using Groups = std::vector<kv::GroupKeys>;

  static constexpr std::uint64_t kLimit = std::uint64_t{24} << 10;
  static constexpr std::uint64_t kHourMs = 3'600'000;

  const kv::StateMachine& store() { return world().history().store(); }

  kv::CommandResult must(const std::string& what, const kv::Operation& operation);
  // Returns nothing if the data limit refuses it.
  std::optional<kv::CommandResult> may(const std::string& what, const kv::Operation& operation);
  [[nodiscard]] std::string publication(std::string_view value, std::uint64_t delay_ms = 0) const;
  void join(const kv::GroupKeys& group);
  void publish_until_full();
  void put_until_full();
  void drain(const kv::GroupKeys& group);
  LeaseId restart_member(const kv::GroupKeys& group, LeaseId lease);
  void fail_job(const kv::GroupKeys& group, kv::Settlement job);
  void finish_job(const kv::GroupKeys& group, Revision job);
  void purge();

  // An old message is nearly due when a new one is published and the cluster is restored.
  void restore_delays();

  Simulation& old_;
  kv::TopicKeys topic_{"jobs"};
  Groups groups_;
  std::size_t job_bytes_ = prng().below(prng().chance(1, 2) ? 200 : 1500);
  std::uint64_t failures_in_four_ = prng().between(0, 4);

  // The model.
  std::uint64_t bound_ = kLimit + kLimit / 4;
  std::deque<Revision> jobs_;
  std::set<Revision> failed_jobs_;  // in any group
  std::set<Revision> dead_jobs_;    // a part of those
  std::uint64_t results_ = 0;
};

}  // namespace paxledger::sim
