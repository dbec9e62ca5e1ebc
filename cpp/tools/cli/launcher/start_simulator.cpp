// `sim` and `explore` in the program `paxledger`: it starts `paxledger-sim`, which lies next to it
// and has the same command line.
#include "tools/cli/commands.hpp"

namespace paxledger::cli {
namespace {

Result<ExitCode> start_simulator(const CommonOptions& options) {
  return become_program("paxledger-sim", options.arguments, "scripts/build programs paxledger-sim");
}

}  // namespace

void add_sim_command(CommandLine& line) {
  line.add_delegate("sim", "Simulate whole clusters under faults, each from its seed",
                    "paxledger-sim", start_simulator);
}

void add_explore_command(CommandLine& line) {
  line.add_delegate("explore", "Check every interleaving of a small cluster", "paxledger-sim",
                    start_simulator);
}

}  // namespace paxledger::cli
