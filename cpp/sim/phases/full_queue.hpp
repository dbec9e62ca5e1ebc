// The last phase of some runs: in a new cluster with small limits, a topic gets jobs until it is
// refused. Workers then get through all jobs, while many fail and the nodes crash. The rules:
//  - A runaway topic stops at half of the budget, and stops no other topic and no put.
//  - At the data limit too, a member can join, gets a lease and a job, and can report every
//  failure.
//  - A worker that acknowledges a job may publish the next step, also to the full topic.
//  - Each group gets each job once, unless its dead letters block it. The data stays within a
//  bound.
//  - Finished messages never stop a publish.
//  - A purge deletes and counts exactly the jobs that are not dead.
//  - After a restore, a delayed message waits for the time that it had left.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/phases/scripted_cluster.hpp"

namespace paxledger::sim {

class Simulation::FullQueue : ScriptedCluster {
 public:
  explicit FullQueue(Simulation& old)
      : ScriptedCluster(old, "queue", {.data_bytes_max = kLimit, .message_bytes_max = kBudget}),
        old_(old) {}

  void run();

 private:
  using Action = kv::EditTopic::Action;
  using Edit = kv::EditTopic::Edit;

  static constexpr std::uint64_t kLimit = std::uint64_t{24} << 10;
  static constexpr std::uint64_t kBudget = std::uint64_t{24} << 10;
  static constexpr std::uint64_t kHourMs = 3'600'000;

  const kv::StateMachine& store() { return world().history().store(); }
  const MessageList& messages() { return world().history().messages(); }
  const GroupModel& model_of(const kv::GroupKeys& group) {
    return messages().groups().at(group.prefix);
  }

  kv::CommandResult must(const std::string& what, const kv::Operation& operation);
  // Returns nothing if it is refused for this reason.
  std::optional<kv::CommandResult> may(Reason limit, const std::string& what,
                                       const kv::Operation& operation);
  [[nodiscard]] std::string publication(std::string_view value, std::uint64_t delay_ms = 0) const;
  void join(const kv::GroupKeys& group);
  void publish_until_full();
  void put_until_full();
  void drain(const kv::GroupKeys& group);
  // Returns whether the member has got jobs, and has settled them.
  bool work(const kv::GroupKeys& group, LeaseId lease);
  LeaseId restart_member(const kv::GroupKeys& group, LeaseId lease);
  void fail_jobs(const kv::GroupKeys& group, kv::Settlement jobs);
  void finish_jobs(const kv::GroupKeys& group, const kv::Settlement& jobs);
  void purge();

  // An old message is nearly due when a new one is published and the cluster is restored.
  void restore_delays();

  Simulation& old_;
  kv::TopicKeys topic_{"jobs"};
  std::vector<kv::GroupKeys> groups_;
  std::size_t job_bytes_ = prng().between(200, 1500);
  std::uint64_t failures_in_four_ = prng().between(0, 4);
  bool is_memory_full_ = false;
  int further_jobs_ = 2;  // that workers will still publish
};

}  // namespace paxledger::sim
