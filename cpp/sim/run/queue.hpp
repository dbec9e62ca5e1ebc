// A publisher and the members of two groups, with the commands for topics. Members fail, doze off
// beyond their leases, and crash. All use the commands of the version that the cluster has.
#pragma once

#include <vector>

#include "base/prng.hpp"
#include "core/kv/topics/commands.hpp"
#include "sim/checks/queue_check.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

class Queue {
 public:
  Queue(const WorkProfile& work, Prng prng);

  // With `finishing`, nobody fails any more.
  void wake(World& world, bool finishing);
  // Returns whether the request was theirs.
  bool answered(const Answered& answered, World& world);
  [[nodiscard]] bool is_done() const { return is_done_; }
  [[nodiscard]] std::string take_violation() { return check_.take_violation(); }

 private:
  enum class Role : std::uint8_t { publisher, single, shared };

  struct Actor {
    Role role = Role::shared;
    SessionId session;
    Sequence sequence;
    std::string command;  // it is sent until it has a result
    Version version;      // of the cluster, when it made that command
    RequestKey request;
    Instant busy_until;

    // What a crash loses.
    struct Memory {
      std::optional<ClusterTime> joined;
      LeaseId lease;
      bool has_turn = false;
      std::vector<kv::Settlement> held;      // one for each message
      std::vector<kv::Settlement> settling;  // those in its command
    } its;

    // While it waits for its turn, once the faults have ended.
    NodeId waits_at;
    Revision ready;
    Instant ready_since;

    [[nodiscard]] std::string_view group() const {
      return role == Role::single ? kSingleGroup : kSharedGroup;
    }
    [[nodiscard]] kv::GroupKeys keys() const { return {kv::TopicKeys(kQueueTopic), group()}; }
    void send(const kv::Operation& operation);
  };

  void ask(Actor& actor, World& world);
  void plan_publisher(Actor& actor);
  void plan_member(Actor& actor);
  void plan_settlement(Actor& actor);
  void take(Actor& actor, const kv::Command& command, const kv::CommandResult& result);
  void hold(Actor& actor, const kv::CommandResult& result);
  void check_starvation(Actor& actor, const World& world);

  WorkProfile work_;
  Prng prng_;
  std::vector<Actor> actors_;
  QueueCheck check_;
  int prepared_ = 0;  // groups and the retention
  std::uint64_t published_ = 0;
  bool has_published_last_ = false;
  bool finishing_ = false;
  bool is_done_ = true;
};

}  // namespace paxledger::sim
