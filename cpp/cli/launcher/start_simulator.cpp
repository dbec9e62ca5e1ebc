// `sim` and `explore` in the program `paxledger`: it starts `paxledger-sim`, which lies next to it
// and has the same command line.
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "cli/commands.hpp"

namespace paxledger::cli {
namespace {

Result<ExitCode> start_simulator(const CommonOptions& options) {
  std::error_code ignored;
  const auto here = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  std::string program = here / "paxledger-sim";
  std::vector<std::string> arguments = options.arguments;
  std::vector<char*> argv{program.data()};
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::execv(program.c_str(), argv.data());
  const char* reason = errno == ENOENT ? "not built; run: scripts/build programs paxledger-sim"
                                       : std::strerror(errno);
  return Error{ErrorCode::io, "cannot start " + program + ": " + reason};
}

// Leaves all options, --help too, to the other program.
void add_delegate(CommandLine& line, const char* name, const char* description) {
  CLI::App* app = line.add(line.app, name, description, start_simulator);
  app->set_help_flag();
  app->fallthrough(false);
  app->allow_extras();
}

}  // namespace

void add_sim_command(CommandLine& line) {
  add_delegate(line, "sim", "Simulate whole clusters under faults, each from its seed");
}

void add_explore_command(CommandLine& line) {
  add_delegate(line, "explore", "Check every interleaving of a small cluster");
}

}  // namespace paxledger::cli
