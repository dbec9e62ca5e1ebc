// Node 1 of a cluster; the test plays its clock, its disk and its peers.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/engine/replica.hpp"
#include "unit/engine/engine_fixture.hpp"

namespace paxledger::engine {

class ReplicaTest : public testing::Test {
 protected:
  explicit ReplicaTest(std::uint32_t nodes = 3, Timing timing = {})
      : nodes_(nodes), timing_(timing) {
    start(Recovered(kCluster));
  }

  void start(Recovered recovered) {
    std::vector<NodeId> voters;
    for (std::uint32_t i = 1; i <= nodes_; ++i) voters.emplace_back(i);
    Settings settings;
    settings.self = NodeId(1);
    settings.cluster = kCluster;
    settings.timing = timing_;
    settings.id_base = 0;
    replica_.emplace(paxos::Membership(voters), settings, std::move(recovered), Seed{7}, now_);
  }
  Output step(Input input) {
    Output out;
    replica_->step(std::move(input), now_, out);
    replica_->check_invariants();
    return out;
  }
  // Time passes in the steps that the replica asks for.
  std::vector<Reply> pass(Duration time) {
    const Instant end = now_ + time;
    std::vector<Reply> replies;
    while (replica_->next_deadline() <= end) {
      now_ = std::max(now_, replica_->next_deadline());
      Output out = step(TimerFired{Timestamp(1)});
      replies.insert(replies.end(), out.replies.begin(), out.replies.end());
    }
    now_ = end;
    return replies;
  }
  Output propose(std::uint64_t key, SharedBytes command, Duration timeout) {
    return step(
        CommandsReceived{{{RequestKey(key), std::move(command), now_ + timeout}}, Timestamp(1)});
  }
  static ErrorCode code(const Reply& reply) { return std::get<kv::CommandResult>(reply.what).code; }

  std::uint32_t nodes_;
  Timing timing_;
  Instant now_{std::chrono::seconds(5)};
  std::optional<Replica> replica_;
};

}  // namespace paxledger::engine
