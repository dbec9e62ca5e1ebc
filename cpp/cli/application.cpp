#include "cli/application.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <set>

#include "cli/commands.hpp"
#include "cli/compat/old_names.hpp"
#include "cli/terminal.hpp"
#include "client/transport/client.hpp"
#include "config/argument_checks.hpp"
#include "ledger/block.hpp"

namespace paxledger::cli {
namespace {

constexpr const char* kExitCodes =
    "Exit codes: 0 ok, 1 not found, 2 wrong usage or configuration, 3 compare failed or\n"
    "lock lost, 4 no quorum, 5 timeout (a write may have been applied), 6 refused,\n"
    "7 verification failed, 8 other errors; of sim: 10 assertion, 11 liveness, 12 correctness.";

// What is wrong with a command line, and where to read on.
std::string explain(const CLI::App& app, const CLI::ParseError& error) {
  const CLI::App* command = &app;
  std::string help = "paxledger";
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    help += " " + command->get_name();
  }
  const bool is_group = !command->get_subcommands([](const CLI::App*) { return true; }).empty();
  auto extras = app.remaining(true);
  std::erase(extras, "--");
  std::string problem = error.what();
  if (!extras.empty() && extras.front().starts_with('-')) {
    problem = fmt::format("unknown option '{}' (put -- before a key or value that starts with -)",
                          extras.front());
  } else if (!extras.empty()) {
    problem = fmt::format("{} '{}'", is_group ? "unknown command" : "unexpected argument",
                          extras.front());
  }
  return fmt::format("{}\nSee '{} --help'.", problem, help);
}

void add_common_options(CommandLine& line, CommonOptions& common) {
  CLI::App& app = line.app;
  app.set_version_flag(
      "--version",
      fmt::format("paxledger {} (chain format {}, client protocol {})", PAXLEDGER_VERSION,
                  ledger::kFormatVersion, client::protocol_version()));
  app.require_subcommand(1);
  app.option_defaults()->always_capture_default();
  // CLI11 2.6 refuses an argument `file` beside --file if a configuration file could set them.
  app.option_defaults()->configurable(false);
  app.fallthrough();  // the options of every command may follow it
  app.footer("Options of every command: paxledger --help");
  line.inputs.push_back(add_connection_options(app, common));
  app.add_option("-o,--output", common.output, "Output format")
      ->check(CLI::IsMember({"table", "json", "jsonl"}));
}

// The `paxledger` of the Python package runs this command before it starts this program.
void add_notebooks_command(CommandLine& line) {
  const auto explain_package = [](const CommonOptions&) -> Result<ExitCode> {
    return Error{ErrorCode::configuration,
                 "the notebooks come with the Python package, and its command `paxledger "
                 "notebooks`. In a clone of the repository, run `make notebooks`"};
  };
  line.add(line.app, "notebooks", "Copy the course of notebooks, and open it in JupyterLab",
           explain_package)
      ->fallthrough(false)
      ->allow_extras();
}

// Whether `-o jsonl` makes the chosen command print a line for each item.
bool prints_items(const CLI::App& app) {
  const CLI::App& command = *app.get_subcommands().front();
  const std::string& name = command.get_name();
  if (name == "lease") return command.got_subcommand("list");
  if (name == "topic") return command.count("--dead") > 0;
  if (name == "leader") return command.count("--follow") > 0;
  return std::set<std::string>{"scan", "history", "diff", "log", "watch", "subscribe"}.contains(
      name);
}

int parse_and_run(const std::vector<std::string>& arguments) {
  CommandLine line;
  CommonOptions common;
  common.arguments = arguments;
  add_common_options(line, common);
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
  add_diff_command(line);
  add_undo_command(line);
  add_prune_command(line);
  add_watch_command(line);
  add_lease_commands(line);
  add_lock_commands(line);
  add_message_commands(line);
  add_work_command(line);
  add_topic_command(line);
  add_log_commands(line);
  add_lost_commands(line);
  add_verify_command(line);
  add_fault_commands(line);
  add_console_command(line);
  add_etcd_command(line);
  add_bench_command(line);
  add_sim_command(line);
  add_explore_command(line);
  add_notebooks_command(line);
  accept_old_names(line, common);
  line.app.footer(kExitCodes);
  // An empty prefix means all keys. The client refuses an empty key, with its own exit code.
  const std::set<std::string> may_be_empty{"key", "value", "prefix", "--prefix", "command"};
  config::check_arguments(line.app, may_be_empty);
  try {
    line.app.parse(config::parser_input(common.arguments, may_be_empty));
    common.is_output_taken = line.claim_streams();
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return line.app.exit(error);  // help, or the version
    std::cerr << "paxledger: " << escape_message(explain(line.app, error)) << "\n";
    return static_cast<int>(ExitCode::usage);
  }
  // An error must not pass for an item.
  const bool has_items = common.output == "jsonl" && prints_items(line.app);
  const auto fail = [&](const Error& error) {
    return report(has_items ? CommonOptions() : common, error);
  };
  try {
    const auto code = line.chosen(common);
    return static_cast<int>(code ? *code : fail(code.error()));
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
