// The programs of a run, which use the real client against the real service of the nodes.
//
//   activity → client::Client → SimulatedDriver → Pipe → NodeServer → node::ClientService → World
//
// This class starts the programs, and injects the faults that only clients have.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "sim/programs/program.hpp"

namespace paxledger::sim {

class Programs {
 public:
  // The first three must outlive it.
  Programs(World& world, EventQueue& events, const Profile& profile, Prng prng);
  Programs(const Programs&) = delete;
  Programs& operator=(const Programs&) = delete;
  ~Programs();

  // Returns whether the request came from a program.
  bool answered(const Answered& answered) {
    return server(answered.request.node).answered(answered);
  }
  void replica_ends(NodeId id, bool is_reopening) { server(id).replica_ends(is_reopening); }

  // Ends the faults, and holds all requests back, so that the nodes can come to the same height.
  void hold_back();
  // Lets the programs complete their work, and then exit. Call it until it returns an empty text;
  // any other says what is left.
  [[nodiscard]] std::string finish();
  // Checks the whole run. `duplicated`: the network has duplicated a message between nodes.
  void judge(bool duplicated);

  [[nodiscard]] const std::string& violation() const { return environment_.violation; }
  [[nodiscard]] const Observations& observations() const { return observations_; }
  [[nodiscard]] const std::deque<NodeServer>& servers() const { return servers_; }
  // Returns how often a client has moved to the leader.
  [[nodiscard]] std::uint64_t moves() const;

 private:
  [[nodiscard]] NodeServer& server(NodeId id) { return servers_[id.value() - 1]; }
  [[nodiscard]] std::unique_ptr<Program> launch(std::size_t number);
  void schedule_fault();
  // Both return a description of the fault, for the trace.
  std::string disturb_network(SimulatedDriver& driver);
  std::string disturb_process(std::size_t number);
  void follow_model();

  Environment environment_;
  config::Configuration configuration_;
  Observations observations_;
  std::deque<NodeServer> servers_;
  std::vector<std::unique_ptr<Program>> running_;  // by number
  std::vector<std::unique_ptr<Program>> ended_;
  bool has_faults_ = true;
};

}  // namespace paxledger::sim
