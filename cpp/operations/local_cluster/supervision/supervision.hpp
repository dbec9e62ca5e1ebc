// How commands start, find and dismiss the supervisor of a process (supervisor.hpp).
//
// A supervised process has a second line in its pid file (operations/local_cluster/process.hpp):
//
//   "supervisor" pid start_time first_pid restarts crashes ended_at end_status LF
//
// A command dismisses the supervisor before it signals the process or starts another one. From then
// on, the pid file changes only by the hand of that command.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/time.hpp"
#include "network/config/configuration.hpp"
#include "operations/local_cluster/process.hpp"

namespace paxledger::local_cluster {

// A process that has run this long ends a series of crashes.
inline constexpr Duration kStableRun = std::chrono::seconds(60);

struct Supervision {
  Process supervisor;
  pid_t first_pid = 0;  // of the process that the command has started, which its record names
  std::uint64_t restarts = 0;
  std::uint64_t crashes = 0;  // in a row, without a stable run between them
  // The last end of the process: its time on the steady clock, and its status from waitpid().
  Duration ended_at{};
  std::optional<int> end_status;

  // Whether the supervisor still runs.
  [[nodiscard]] bool is_active() const { return supervisor.state() != ProcessState::stopped; }
};

// Returns both lines of a pid file. Its length and the place of the supervisor never change, so the
// supervisor can overwrite the file in place.
[[nodiscard]] std::string supervised_pid_text(const Process& process,
                                              const Supervision& supervision);

// Returns nothing if the file names no supervisor of this boot and this folder.
[[nodiscard]] std::optional<Supervision> read_supervision(const std::filesystem::path& pid_file);
[[nodiscard]] bool has_supervisor(const std::filesystem::path& pid_file);
// Whether the process has crashed, and its supervisor is about to start it again.
[[nodiscard]] bool awaits_restart(const std::filesystem::path& pid_file);

struct Launched {
  Process process;
  std::uintmax_t log_begin = 0;  // where its lines begin in the log
  Result<void> recorded;         // whether the pid file names it
};

// Starts a process for `configuration`, and writes its pid file. It gets a supervisor unless it
// dies with this process. If that fails, as on a full disk, it runs without one, and `tell` gets a
// warning. Errors: io.
[[nodiscard]] Result<Launched> launch_process(const DaemonArguments& arguments,
                                              const config::Configuration& configuration,
                                              const std::function<void(const std::string&)>& tell);

// Ends the supervisor, if there is one, and waits for that. The process stays as it is. Returns
// whether there was one. Errors: io.
[[nodiscard]] Result<bool> dismiss_supervisor(const std::filesystem::path& pid_file);

// Keeps a process down that has ended: dismisses its supervisor, and kills what that has started
// since. Errors: io.
[[nodiscard]] Result<void> cancel_restart(const std::filesystem::path& pid_file);

// Does the same for a process that launch_process() has started, and returns how it has ended, such
// as "exit code 3", if that is known.
std::optional<std::string> take_end(const Process& process, const std::filesystem::path& pid_file);

}  // namespace paxledger::local_cluster
