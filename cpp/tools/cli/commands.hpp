// The commands of `paxledger`. Each is a description (cmdline/arguments/command.hpp) and a
// function, both in one file.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "base/try.hpp"
#include "cmdline/arguments/command.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

using arguments::Command;
using arguments::Option;

// The descriptions of all commands, and the function of each.
struct CommandLine {
  using Action = std::function<Result<ExitCode>(const CommonOptions&)>;

  // Adds a command such as "put". For "lease grant", `program` must have "lease" already.
  Command& add(std::string_view path, std::string_view summary, Action action);

  // Adds a command that calls `run(options, *values...)`, with the values that its options fill in.
  // If the second parameter of `run` is a Connection, it gets one to the cluster.
  template <class... Parameters, class... Values>
  Command& add(std::string_view path, std::string_view summary,
               Result<ExitCode> (*run)(const CommonOptions&, Parameters...),
               const std::shared_ptr<Values>&... values) {
    return add(path, summary, [=](const CommonOptions& options) -> Result<ExitCode> {
      if constexpr (sizeof...(Parameters) == sizeof...(Values)) {
        return run(options, *values...);
      } else {
        ASSIGN_OR_RETURN(connection, connect(options));
        return run(options, connection, *values...);
      }
    });
  }

  // Adds a command that leaves all its options, --help too, to another program.
  void add_delegate(const char* name, const char* summary, const char* delegate, Action action);

  Command program{"paxledger", "Paxledger: a replicated key-value database with history and undo"};
  std::map<const Command*, Action> actions;
};

// Tells after parsing whether a file goes to standard output. Errors: configuration, if two files
// want the same stream.
[[nodiscard]] Result<bool> claim_streams(const Command& command);

// Replaces this process by the program next to it. Returns only with an error: io.
[[nodiscard]] Result<ExitCode> become_program(const char* name, std::vector<std::string> arguments,
                                              const char* build_command);

inline constexpr const char* kPrefixHelp = "Only keys that start with this";

// Adds --keys, which names a cluster.pub.
Option& add_keys_option(Command& command, std::string& target, std::string_view help);

// Adds a time to live, which is stored in milliseconds.
Option& add_ttl(Command& command, std::string_view name, std::uint64_t& target,
                std::string_view help);

// Adds an option such as --since, whose text moment_of() reads. The help explains moments.
Option& add_moment(Command& command, std::string_view name, std::optional<std::string>& target,
                   std::string_view help);

void add_limit(Command& command, std::optional<std::size_t>& target, std::string_view items);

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
void add_activity_command(CommandLine& line);
void add_diff_command(CommandLine& line);
void add_undo_command(CommandLine& line);
void add_kube_commands(CommandLine& line);  // kube undelete, undo, changes, history and get
void add_prune_command(CommandLine& line);
void add_watch_command(CommandLine& line);
void add_lease_commands(CommandLine& line);    // lease grant, renew, revoke and list
void add_lock_commands(CommandLine& line);     // lock, elect and leader
void add_message_commands(CommandLine& line);  // publish and subscribe
void add_request_command(CommandLine& line);
void add_work_command(CommandLine& line);
void add_zeromq_command(CommandLine& line);
void add_topic_command(CommandLine& line);
void add_log_commands(CommandLine& line);   // log and export
void add_lost_commands(CommandLine& line);  // lost show and dismiss
void add_verify_command(CommandLine& line);
void add_fault_commands(CommandLine& line);
void add_trace_command(CommandLine& line);
void add_console_command(CommandLine& line);
void add_etcd_command(CommandLine& line);
void add_mirror_commands(CommandLine& line);  // mirror start, run, verify and promote
void add_help_commands(CommandLine& line);    // help and completion
void add_bench_command(CommandLine& line);
// The program `paxledger-sim` runs these two; `paxledger` starts it (start_simulator.cpp).
void add_sim_command(CommandLine& line);
void add_explore_command(CommandLine& line);

}  // namespace paxledger::cli
