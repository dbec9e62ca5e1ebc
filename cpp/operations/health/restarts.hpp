// The restarts of the processes that `paxledger up` has started on this machine, in the verdict.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operations/health/health.hpp"

namespace paxledger::health {

// What has happened to one process since a command has started it.
struct Restarts {
  std::string name;        // of its files in the data folder, such as "node-1" or "zeromq"
  std::string label;       // for messages, such as "the ZeroMQ front"
  std::uint32_t node = 0;  // 0 unless it is a node
  std::string log;         // the path
  std::uint64_t count = 0;
  bool is_supervised = false;  // A crash would be followed by a restart.
  bool is_waiting = false;     // It has crashed, and starts again after a pause.
  bool keeps_crashing = false;
  std::string last_end;  // such as "signal 9 (Killed)"; empty if it has never ended
  double last_end_age_s = 0;
};

// Adds a line for each process that has ended, and a problem for each that keeps crashing.
void assess_restarts(const std::vector<Restarts>& processes, Health& health);

// Returns the array `restarts` of `status -o json`.
[[nodiscard]] std::string restarts_json(const std::vector<Restarts>& processes);

}  // namespace paxledger::health
