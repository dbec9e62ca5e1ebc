// The commands of `paxledger`. Each file declares the options of its commands beside what they do.
// config/argument_checks.hpp has the rules for all values.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "cli/connection.hpp"
#include "cli/terminal.hpp"
#include "net/input_file.hpp"
#include "terminal/options.hpp"

namespace paxledger::cli {

// The command line while commands are added to it.
struct CommandLine {
  using Action = std::function<Result<ExitCode>(const CommonOptions&)>;

  CLI::App app{"Paxledger: a replicated, tamper-evident key-value database", "paxledger"};
  Action chosen;  // of the command that was given

  // Adds a command to `parent`, which is `app` or a group of commands.
  CLI::App* add(CLI::App& parent, const char* name, const char* description, Action action);

  // The same for `run(options, *values...)`, with the values that its options fill in. If its
  // second parameter is a Connection, it gets one to the cluster.
  template <class... Parameters, class... Values>
  CLI::App* add(CLI::App& parent, const char* name, const char* description,
                Result<ExitCode> (*run)(const CommonOptions&, Parameters...),
                const std::shared_ptr<Values>&... values) {
    return add(parent, name, description, [=](const CommonOptions& options) -> Result<ExitCode> {
      if constexpr (sizeof...(Parameters) == sizeof...(Values)) {
        return run(options, *values...);
      } else {
        auto connection = connect(options);
        return connection ? run(options, *connection, *values...) : connection.error();
      }
    });
  }

  // Adds a command that leaves all its options, --help too, to another program.
  void add_delegate(const char* name, const char* description, Action action);

  // A file to read or to write. `-` becomes kStandardInput or kStandardOutput
  // (terminal/streams.hpp).
  CLI::Option* add_input(CLI::App& command, const std::string& name, std::string& target,
                         const std::string& description);
  CLI::Option* add_output(CLI::App& command, const std::string& name, std::string& target,
                          const std::string& description);

  // After parsing: whether a file goes to standard output. Throws CLI::ValidationError if two
  // files want the same stream.
  [[nodiscard]] bool claim_streams() const;

  std::vector<CLI::Option*> inputs;
  std::vector<CLI::Option*> outputs;
};

// Replaces this process by the program next to it. Returns only with an error: io.
[[nodiscard]] Result<ExitCode> become_program(const char* name, std::vector<std::string> arguments,
                                              const char* build_command);

// --keys, a cluster.pub.
CLI::Option* add_keys_option(CommandLine& line, CLI::App& app, std::string& target,
                             const std::string& description);

// A time to live, in milliseconds.
CLI::Option* add_ttl(CLI::App& app, const std::string& name, std::uint64_t& target,
                     const std::string& description);

void add_cluster_commands(CommandLine& line);  // up, down, restart, status and queue
void add_join_commands(CommandLine& line);     // init and join
void add_recover_command(CommandLine& line);
void add_upgrade_command(CommandLine& line);
void add_backup_commands(CommandLine& line);  // backup and restore
void add_member_commands(CommandLine& line);  // member list, add, replace and remove
void add_user_commands(CommandLine& line);    // keygen; user list, add and remove
void add_key_commands(CommandLine& line);     // put, get and delete
void add_scan_command(CommandLine& line);
void add_transaction_command(CommandLine& line);
void add_import_command(CommandLine& line);
void add_history_command(CommandLine& line);
void add_diff_command(CommandLine& line);
void add_undo_command(CommandLine& line);
void add_prune_command(CommandLine& line);
void add_watch_command(CommandLine& line);
void add_lease_commands(CommandLine& line);    // lease grant, renew, revoke and list
void add_lock_commands(CommandLine& line);     // lock, elect and leader
void add_message_commands(CommandLine& line);  // publish and subscribe
void add_work_command(CommandLine& line);
void add_topic_command(CommandLine& line);
void add_log_commands(CommandLine& line);   // log and export
void add_lost_commands(CommandLine& line);  // lost show and dismiss
void add_verify_command(CommandLine& line);
void add_fault_commands(CommandLine& line);
void add_console_command(CommandLine& line);
void add_etcd_command(CommandLine& line);
void add_bench_command(CommandLine& line);
// The program `paxledger-sim` runs these two; `paxledger` starts it (start_simulator.cpp).
void add_sim_command(CommandLine& line);
void add_explore_command(CommandLine& line);

// `verify FILE` for a backup; `keys_file` may be empty.
[[nodiscard]] Result<ExitCode> verify_backup(const CommonOptions& options, net::InputFile& file,
                                             const std::string& keys_file);

}  // namespace paxledger::cli
