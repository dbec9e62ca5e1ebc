// Clients that move money between accounts with transactions. Every scan must find the same total.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.hpp"
#include "core/kv/entry.hpp"
#include "sim/plan/profile.hpp"
#include "sim/world/world.hpp"

namespace paxledger::sim {

// Each teller scans the accounts, at times at an old revision, and then writes on the condition
// that what it read is unchanged: it moves money, opens an account, or merges a whole range.
class Bank {
 public:
  static constexpr std::uint64_t kTotal = 1000;

  Bank(const WorkProfile& work, Prng prng) : work_(work), prng_(prng), tellers_(work.tellers) {}

  void wake(World& world);
  // Returns what is wrong, or nothing; also for a request of somebody else.
  [[nodiscard]] std::string answered(const Answered& answered);

 private:
  struct Teller {
    SessionId session;
    Sequence sequence;
    std::string transaction;  // that has no result yet; empty: it scans next
    std::string scan;
    RequestKey request;  // under way
    Instant asked_until;
    Revision floor;  // its request must see this one
  };

  void ask(Teller& teller, World& world);
  [[nodiscard]] std::string take_scan(Teller& teller, const kv::CommandResult& result);
  [[nodiscard]] std::string plan(const std::vector<kv::Entry>& accounts, Revision revision);

  WorkProfile work_;
  Prng prng_;
  std::vector<Teller> tellers_;
  Revision seen_;  // the highest in any answer
  std::uint64_t begun_ = 0;
};

}  // namespace paxledger::sim
