#include "tools/cli/application.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <set>

#include <algorithm>
#include <array>
#include "base/os/privacy.hpp"
#include "client/transport/client.hpp"
#include "cmdline/arguments/completion.hpp"
#include "cmdline/arguments/parser.hpp"
#include "cmdline/terminal/connection_options.hpp"
#include "core/ledger/block.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

void describe_program(Command& program, CommonOptions& common) {
  program.version =
      fmt::format("paxledger {} (chain format {}, client protocol {})", PAXLEDGER_VERSION,
                  ledger::kFormatVersion, client::protocol_version());
  add_connection_options(program, common);
  program.option("-o,--output", common.output, "Output format").one_of({"table", "json", "jsonl"});
  program.habits = {{"version", "--version"},
                    {"endpoint", "status"},
                    {"-w", "--output"},
                    {"--write-out", "--output"}};
  program.example("Show the options and examples of a command", "paxledger help undo");
  program.notes =
      "Exit codes: 0 ok, 1 not found, 2 wrong usage or configuration, 3 compare failed or lock "
      "lost, 4 no quorum, 5 timeout (a write may have been applied), 6 refused, 7 verification "
      "failed, 8 other errors; of sim: 10 assertion, 11 liveness, 12 correctness.";
}

// The everyday commands come first.
void group_commands(Command& program) {
  program.group("Keys", {"put", "get", "scan", "delete", "increment", "txn", "import"});
  program.group("History", {"history", "activity", "diff", "undo", "kube", "mirror", "log",
                            "export", "verify", "prune"});
  program.group("Run a cluster", {"up", "status", "down", "restart", "console", "queue", "etcd"});
  program.group("Coordination", {"watch", "lease", "lock", "elect", "leader"});
  program.group("Jobs and messages",
                {"publish", "subscribe", "request", "work", "topic", "zeromq"});
  program.group("Machines and users", {"init", "join", "member", "user", "keygen"});
  program.group("Backup and recovery", {"backup", "restore", "recover", "lost", "upgrade"});
  program.group("Test and learn", {"fault", "trace", "bench", "sim", "explore", "notebooks"});
}

// Long-running commands, which choose their node as the clients of programs do.
constexpr std::array<std::string_view, 9> kBalancingCommands = {
    "watch", "lock", "elect", "leader", "subscribe", "work", "publish", "import", "zeromq"};

void add_balance_options(Command& program, CommonOptions& common) {
  for (const std::string_view name : kBalancingCommands) {
    Command& command = program.command_named(name);
    command.option("--no-balance", common.no_balance, "Ask the nodes in their order");
    if (name == "publish" || name == "import") continue;
    command.option("--watch-failover", common.watch_failover,
                   "Leave a silent node within this time, 3s to 10m");
  }
}

// The `paxledger` of the Python package runs this command before it starts this program.
void add_notebooks_command(CommandLine& line) {
  const auto explain_package = [](const CommonOptions&) -> Result<ExitCode> {
    return Error{ErrorCode::configuration,
                 "the notebooks come with the Python package, and its command `paxledger "
                 "notebooks`. In a clone of the repository, run `make notebooks`"};
  };
  Command& command = line.add(
      "notebooks", "Copy the course of notebooks, and open it in JupyterLab", explain_package);
  command.takes_any_words = true;
  command.example("Only copy it into a folder", "paxledger notebooks course --copy-only");
}

// Tells whether `-o jsonl` makes the chosen command print a line for each item.
bool prints_items(const Command& command) {
  const std::string name = command.path().at(1);
  if (name == "lease") return command.name == "list";
  if (name == "kube") return command.name != "undelete" && command.name != "undo";
  if (name == "topic") return command.has("--dead");
  if (name == "leader") return command.has("--follow");
  return std::set<std::string>{"scan", "history", "diff", "log", "watch", "subscribe", "trace"}
      .contains(name);
}

// Follows the exit code for "no quorum". `lock` and `elect` pass on the code of another program,
// and `up`, `upgrade` and `verify` also use it for the state of files.
void hint_at_status(const Command& command) {
  const std::set<std::string> exempt{"status", "lock", "elect", "up", "upgrade", "verify"};
  if (exempt.contains(command.path().at(1))) return;
  say("`paxledger status` shows which nodes need attention");
}

void add_all_commands(CommandLine& line) {
  add_cluster_commands(line);
  add_join_commands(line);
  add_member_commands(line);
  add_recover_command(line);
  add_upgrade_command(line);
  add_backup_commands(line);
  add_user_commands(line);
  add_key_commands(line);
  add_scan_command(line);
  add_transaction_command(line);
  add_import_command(line);
  add_history_command(line);
  add_activity_command(line);
  add_diff_command(line);
  add_undo_command(line);
  add_kube_commands(line);
  add_prune_command(line);
  add_watch_command(line);
  add_lease_commands(line);
  add_lock_commands(line);
  add_message_commands(line);
  add_request_command(line);
  add_work_command(line);
  add_topic_command(line);
  add_log_commands(line);
  add_lost_commands(line);
  add_verify_command(line);
  add_fault_commands(line);
  add_trace_command(line);
  add_console_command(line);
  add_etcd_command(line);
  add_zeromq_command(line);
  add_mirror_commands(line);
  add_bench_command(line);
  add_sim_command(line);
  add_explore_command(line);
  add_notebooks_command(line);
  add_help_commands(line);
  group_commands(line.program);
}

int refuse_usage(const Error& error) {
  std::cerr << "paxledger: " << escape_message(error.message) << "\n";
  return static_cast<int>(ExitCode::usage);
}

int parse_and_run(const std::vector<std::string>& arguments) {
  CommandLine line;
  CommonOptions common;
  common.arguments = arguments;
  describe_program(line.program, common);
  add_all_commands(line);
  add_balance_options(line.program, common);
  const auto parsed = arguments::parse(line.program, arguments);
  if (!parsed) return refuse_usage(parsed.error());
  const Command& command = *parsed->command;
  if (parsed->answer) {
    // If the other program is not built, the common options are still completed.
    if (!command.delegate.empty() && arguments.front() == arguments::kCompleteWord)
      (void)become_program(command.delegate.c_str(), arguments, "");
    std::cout << *parsed->answer;
    return static_cast<int>(ExitCode::ok);
  }
  common.may_balance = std::ranges::count(kBalancingCommands, command.path().at(1)) > 0;
  const auto is_output_taken = claim_streams(command);
  if (!is_output_taken) return refuse_usage(is_output_taken.error());
  common.is_output_taken = *is_output_taken;
  if (common.is_output_taken) os::make_standard_output_private();
  // An error must not pass for an item.
  const bool has_items = common.output == "jsonl" && prints_items(command);
  const auto fail = [&](const Error& error) {
    return report(has_items ? CommonOptions() : common, error);
  };
  try {
    const auto code = line.actions.at(&command)(common);
    const ExitCode ended = code ? *code : fail(code.error());
    if (ended == ExitCode::no_quorum && !common.json()) hint_at_status(command);
    return static_cast<int>(ended);
  } catch (const std::filesystem::filesystem_error& error) {  // a folder that may not be read
    return static_cast<int>(fail({ErrorCode::io, error.what()}));
  }
}

}  // namespace

int run(const std::vector<std::string>& arguments) {
  const int code = parse_and_run(arguments);
  end_progress();
  // A result that was not written, e.g. to a full disk, is a failure.
  std::cout.flush();
  if (std::cout && std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return code;
  if (code == static_cast<int>(ExitCode::other)) return code;  // report() has said why
  std::cerr << "paxledger: cannot write to standard output: " << std::strerror(errno) << "\n";
  return code == 0 ? static_cast<int>(ExitCode::other) : code;
}

}  // namespace paxledger::cli
