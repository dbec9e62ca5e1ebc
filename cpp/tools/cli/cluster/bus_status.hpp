// The part of `status` that shows ZeroMQ fronts and named subscribers.
#pragma once

#include <string>
#include <vector>

#include "operations/health/bus/bus_report.hpp"
#include "operations/health/health.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"

namespace paxledger::cli {

struct BusArguments {
  std::vector<std::string> fronts;  // HTTP addresses
  std::string token_file;
  bool wants_metrics = false;
};

void add_bus_options(Command& command, BusArguments& arguments);

// Errors: configuration, for a wrong argument.
[[nodiscard]] Result<health::BusReport> read_bus(const Connection& connection,
                                                 const BusArguments& arguments,
                                                 const health::Health& health);

[[nodiscard]] bool all_fronts_run(const health::BusReport& report);

// Returns the tables of the entries and the subscribers, each with an empty line after it.
[[nodiscard]] std::string bus_text(const health::Health& health);

[[nodiscard]] Result<ExitCode> print_subscriber_metrics(const Connection& connection);

// Returns the lines with which `up` lists the entries of this machine.
[[nodiscard]] std::string entry_lines(const config::Configuration& configuration);

}  // namespace paxledger::cli
