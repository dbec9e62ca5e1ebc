// A new cluster with one client, which sends one request at a time. The last phases of a run use
// it. All checkers watch it as they watch the run's own cluster.
#pragma once

#include <optional>

#include "sim/run/simulation.hpp"

namespace paxledger::sim {

class Simulation::ScriptedCluster {
 public:
  static constexpr Duration kTimeout = std::chrono::seconds(2);

  // The cluster has as many nodes as `old`. The texts of its own violations begin with `rule`.
  ScriptedCluster(const Simulation& old, std::string rule, const Limits& limits = {});

  World& world() { return *run_.world_; }
  Prng& prng() { return run_.timing_; }
  [[nodiscard]] bool failed() const { return run_.failed(); }
  void violated(const std::string& text);
  // Makes its failure that of `old`.
  void report_to(Simulation& old) const;

  using Ask = std::function<void(NodeId)>;
  // Asks node after node until one has a result. That must have `code`, if one is given.
  kv::CommandResult expect(std::optional<ErrorCode> code, const std::string& what, const Ask& ask);
  kv::CommandResult expect(std::optional<ErrorCode> code, const std::string& what,
                           const kv::Command& command);
  void open_session();
  kv::Command in_session(const kv::Operation& operation);

  void pass(Duration time) { run_.run_until(run_.now() + time); }
  void crash_all();

 private:
  Simulation run_;
  std::string rule_;
  RequestKey asked_;
  std::optional<kv::CommandResult> result_;  // nothing while a node has the request
  SessionId session_;
  Sequence sequence_;
};

}  // namespace paxledger::sim
