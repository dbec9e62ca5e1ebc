#include <csignal>

#include "cmdline/terminal/streams.hpp"
#include "tools/cli/application.hpp"

int main(int argc, char** argv) {
  // A reader that went away (`paxledger scan | head`) ends the output, with an error and no signal.
  // Unlike SIG_IGN, a handler does not outlast exec, so the command of `lock` inherits the action
  // that this process was given.
  if (std::signal(SIGPIPE, [](int) {}) == SIG_IGN) std::signal(SIGPIPE, SIG_IGN);
  paxledger::terminal::occupy_standard_descriptors();
  return paxledger::cli::run({argv + 1, argv + argc});
}
