// Clients that use leases, a lock with the recipe of the real client, and a topic. They doze off
// while they hold something, and go on as if they still did; or they crash.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "base/prng.hpp"
#include "core/recipes/lock.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

class Workers {
 public:
  Workers(const WorkProfile& work, Prng prng);

  // With `finishing`, only the consumers go on, until they have acknowledged every message.
  void wake(World& world, bool finishing);
  // Returns whether the request was theirs.
  bool answered(const Answered& answered, World& world);
  // What is left to do, once they finish; nothing if all leases have ended, too.
  [[nodiscard]] const std::string& unfinished() const { return unfinished_; }

 private:
  enum class Role : std::uint8_t { holder, publisher, consumer, lessee };

  struct Job {
    enum class Kind : std::uint8_t {
      recipe,
      write,
      await,
      grant,
      renew,
      revoke,
      publish,
      join,
      turn,
      fetch,
      acknowledge,
    };
    Kind kind;
    std::string body;  // of its transaction, or of its command for the topic
    kv::ChangeQuery query;
    Sequence sequence;  // from its first attempt on
    Instant sent;
    Version version;  // of the cluster at that attempt
  };

  struct Worker {
    Role role = Role::holder;
    SessionId session;
    Sequence sequence;
    std::deque<Job> jobs;
    std::unique_ptr<recipes::Recipe> recipe;
    recipes::Claim claim;  // of the lock
    kv::Settlement message;
    std::uint64_t ttl_ms = 0;
    LeaseId lease;
    Instant renewed;
    RequestKey request;  // under way
    Instant busy_until;  // with that, or dozing
  };

  void begin(Worker& worker);
  void ask(Worker& worker, World& world);
  static void send(Worker& worker, NodeId node, Duration timeout, World& world);
  void take(Worker& worker, const Job& job, const kv::CommandResult& result, World& world);
  void take_move(Worker& worker, const Job& job, const kv::CommandResult& result, World& world);
  void take_message(Worker& worker, const Job& job, const kv::CommandResult& result,
                    const World& world);
  [[nodiscard]] static Job acknowledgement(const kv::Settlement& message, Version version);
  // What it does with what it has got.
  void use(Worker& worker, const World& world);
  [[nodiscard]] std::string write_with_lease(LeaseId lease);
  static void confirm(Worker& worker, const Job& job, World& world);

  WorkProfile work_;
  Prng prng_;
  std::vector<Worker> workers_;
  std::uint64_t begun_ = 0;
  bool finishing_ = false;
  bool lacks_room_ = false;  // the data has reached its limit
  std::string unfinished_;
};

}  // namespace paxledger::sim
