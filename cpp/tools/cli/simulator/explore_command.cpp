// explore: every interleaving of a small world.
#include <fmt/format.h>
#include <unistd.h>

#include <iostream>
#include <memory>
#include <string>

#include "base/time.hpp"
#include "sim/explore/explorer.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

std::string text_of(const sim::ExploreReport& report, const sim::SmallWorldBounds& bounds) {
  std::string text;
  for (const std::string& action : report.path) text += action + "\n";
  if (!report.violation.empty()) text += fmt::format("\n{}\n\n", report.violation);
  return text +
         fmt::format(
             "{}: {} nodes, {} candidacies, {} commands, {} changes, {} losses, {} duplicates, {} "
             "crashes\n{} distinct states, {} transitions, depth {}; {} of memory, {:.1f} s\n",
             to_string(report.verdict), bounds.nodes, bounds.candidacies, bounds.commands,
             bounds.changes, bounds.losses, bounds.duplicates, bounds.crashes, report.states,
             report.transitions, report.depth, format_size(report.bytes),
             seconds_of(report.elapsed));
}

Json to_json(const sim::ExploreReport& report) {
  return {{"ok", report.verdict == sim::ExploreVerdict::exhausted},
          {"verdict", to_string(report.verdict)},
          {"states", report.states},
          {"transitions", report.transitions},
          {"depth", report.depth},
          {"replica_calls", report.node_steps},
          {"bytes", report.bytes},
          {"elapsed_s", seconds_of(report.elapsed)},
          {"violation", report.violation},
          {"path", report.path}};
}

Result<ExitCode> explore(const CommonOptions& options, sim::ExploreOptions wanted) {
  const std::string complaint = wanted.bounds.complaint();
  if (!complaint.empty()) return Error{ErrorCode::configuration, complaint};
  const bool terminal = ::isatty(STDERR_FILENO) == 1;
  wanted.progress = [terminal](const sim::ExploreReport& so_far) {
    if (terminal) {
      std::cerr << fmt::format("\r{} states, depth {}   ", so_far.states, so_far.depth);
    }
    return true;
  };
  const sim::ExploreReport found = sim::explore(wanted);
  if (terminal) std::cerr << "\n";
  print(options, to_json(found), text_of(found, wanted.bounds));
  if (found.verdict == sim::ExploreVerdict::violated) return ExitCode::simulated_correctness;
  return found.verdict == sim::ExploreVerdict::exhausted ? ExitCode::ok : ExitCode::other;
}

}  // namespace

void add_explore_command(CommandLine& line) {
  const auto wanted = std::make_shared<sim::ExploreOptions>();
  Command& command =
      line.add("explore", "Check every interleaving of a small cluster", explore, wanted);
  sim::SmallWorldBounds& bounds = wanted->bounds;
  command.option("--nodes", bounds.nodes, "Nodes");
  command.option("--leaders", bounds.leaders, "Nodes that may become leader");
  command.option("--candidacies", bounds.candidacies, "Elections");
  command.option("--commands", bounds.commands, "Commands of clients");
  command.option("--strays", bounds.strays, "Commands sent to followers");
  command.option("--retries", bounds.retries, "Repetitions of the newest command");
  command.option("--changes", bounds.changes, "Changes of the voters");
  command.option("--losses", bounds.losses, "Lost messages");
  command.option("--duplicates", bounds.duplicates, "Messages delivered twice");
  command.option("--crashes", bounds.crashes, "Crashes with a restart");
  command.option("--timers", bounds.timers, "Heartbeats and resends");
  command.option("--slow-logs", bounds.slow_logs, "Writes of followers take time too");
  command.option("--cold", bounds.cold, "Start without a leader");
  command.option("--states-max", wanted->states_max, "Give up after so many states")
      .between(1, UINT32_MAX);
  command.example("Check one command and one election",
                  "paxledger explore --duplicates 0 --crashes 0");
}

}  // namespace paxledger::cli
