// A last phase of some runs: a new cluster with the default timing goes through one trial. Nothing
// else goes wrong in it, so the bounds are tight. TimedRequests sends the requests.
//
//  brief losses    Links lose everything for a moment. No request takes half a second, and the
//                  leader stays, with a bare majority too.
//  lasting faults  The phase of lasting_faults.hpp, for long enough to see a storm of elections.
//  no way out      All links lose large messages. No leader could help, so there is no storm.
//  chosen leader   An operator moves the lead, which delays no request by more than 100 ms.
//  preference      The lead goes to a preferred node, and stays there. It does not flap if that
//                  node keeps failing.
#pragma once

#include <string>
#include <vector>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {

class Simulation::LeaderTrial {
 public:
  explicit LeaderTrial(const Simulation& old);

  void run();
  // Makes its failure that of `old`.
  void report_to(Simulation& old) const;

 private:
  enum class Kind : std::uint8_t { brief_losses, lasting_faults, no_way_out, chosen, preference };

  [[nodiscard]] Plan draw_plan(const Plan& old);
  void lose_briefly();
  void lose_all_large_messages();
  void move_the_lead();
  void prefer();
  void restart_often(NodeId preferred);
  void fail_when_leading(NodeId preferred);

  [[nodiscard]] NodeId draw_node();
  [[nodiscard]] std::vector<Link> all_links() const;
  // There must have been at most `count` elections since the last call.
  void expect_elections(std::uint64_t count, const std::string& when);

  Prng prng_;
  Kind kind_;
  Simulation run_;
  std::uint64_t elections_ = 0;
};

}  // namespace paxledger::sim
