// Results, errors and exit codes of every command.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::terminal {

// The options of every command.
struct CommonOptions {
  std::vector<std::string> arguments;  // the whole command line
  std::vector<std::string> endpoints;  // --endpoint
  std::string file;                    // -f
  std::string output = "table";        // -o
  Duration timeout{0};                 // --timeout; 0: the default of the command
  bool is_output_taken = false;        // by a file; the result goes to standard error
  bool may_balance = false;            // The command can run for long.
  bool no_balance = false;             // --no-balance
  Duration watch_failover = std::chrono::seconds(3);  // --watch-failover
  // If set, print() lets it add members to a JSON object.
  std::function<void(nlohmann::ordered_json&)> amend;
  [[nodiscard]] bool json() const { return output != "table"; }
};

// Documented in docs/guide/command-line.md.
enum class ExitCode : int {
  ok = 0,
  not_found = 1,
  usage = 2,  // wrong command line or cluster.yaml
  compare_failed = 3,
  no_quorum = 4,  // not served now, without effect
  timeout = 5,    // a write may have been applied
  refused = 6,    // without effect
  corrupt = 7,    // verification failed
  other = 8,
  // `sim` only:
  simulated_assertion = 10,
  simulated_liveness = 11,
  simulated_correctness = 12,
};

[[nodiscard]] ExitCode exit_code_of(ErrorCode code);

[[nodiscard]] nlohmann::ordered_json error_json(const Error& error, bool outcome_unknown);

// Prints an error on standard error, or as JSON where print() would.
ExitCode report(const CommonOptions& options, const Error& error, bool outcome_unknown = false);

// Prints `json` or `text`, as --output says: on standard output, unless a file goes there.
ExitCode print(const CommonOptions& options, const nlohmann::ordered_json& json,
               const std::string& text);

}  // namespace paxledger::terminal
