// The last phase of some runs: a new cluster with the default timing has round trips of up to 300
// ms, to one node or between all. Other clients keep it busy, and no message is lost. The rules:
//  - The nodes elect a leader, and again after it was killed or has fallen silent.
//  - Without a fault, the leader stays.
//  - Each node answers a write, a read, a watch and a proof at the first attempt.
//  - A node that returns catches up, and votes again even if it has lost its disk.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {

class Simulation::Distance {
 public:
  explicit Distance(const Simulation& old);

  void run();
  // Makes its failure that of `old`.
  void report_to(Simulation& old) const;

 private:
  static Plan plan_after(const Plan& old);

  World& world() { return *run_.world_; }
  Prng& prng() { return run_.timing_; }
  NodeId draw_node() { return world().nodes()[prng().below(world().nodes().size())]; }

  void set_round_trips();

  // Waits until all nodes but `absent` vote, and have followed one leader for a while.
  void await_leader(const std::string& when, NodeId absent = kNobody);
  void replace_leader();
  void replace_disk();

  void open_session();
  void ask_each_node();

  // Sends one request to each of the nodes at once, and waits until all have succeeded.
  void ask(const std::string& what, const std::vector<NodeId>& nodes,
           const std::function<void(NodeId)>& send);
  bool take_answer(const Answered& answered);
  void violated(const std::string& text) { run_.fail(RunVerdict::liveness, "distance: " + text); }

  Simulation run_;
  NodeId far_;         // the only distant node, or nobody if all are distant
  std::string links_;  // for the text of a failure
  paxos::Ballot ballot_;
  SessionId session_;
  Sequence sequence_;
  std::string what_;  // the kind of request that was sent last
  std::map<RequestKey, NodeId> open_;
  SharedBytes last_value_;
};

}  // namespace paxledger::sim
