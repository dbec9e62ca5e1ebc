// The entry to the command line.
//
// run() collects the descriptions of all commands (commands.hpp), parses the arguments, and calls
// the function of the chosen command. That function prints its own result. If it returns an error,
// run() prints it and picks the exit code.
#pragma once

#include <string>
#include <vector>

namespace paxledger::cli {

// Runs one command, e.g. {"put", "alice", "555-0100"}; returns the exit code
// (cmdline/terminal/report.hpp). Writes results to standard output, everything else to standard
// error.
int run(const std::vector<std::string>& arguments);

}  // namespace paxledger::cli
