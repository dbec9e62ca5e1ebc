#include <csignal>
#include <string_view>

#include "cmdline/terminal/streams.hpp"
#include "operations/local_cluster/supervision/supervisor.hpp"
#include "tools/cli/application.hpp"

int main(int argc, char** argv) {
  namespace local_cluster = paxledger::local_cluster;
  if (argc > 1 && std::string_view(argv[1]) == local_cluster::kSuperviseOption) {
    return local_cluster::run_supervisor({argv + 2, argv + argc});
  }
  // A reader that went away (`paxledger scan | head`) ends the output, with an error and no signal.
  // Unlike SIG_IGN, a handler does not outlast exec, so the command of `lock` inherits the action
  // that this process was given.
  if (std::signal(SIGPIPE, [](int) {}) == SIG_IGN) std::signal(SIGPIPE, SIG_IGN);
  paxledger::terminal::occupy_standard_descriptors();
  return paxledger::cli::run({argv + 1, argv + argc});
}
