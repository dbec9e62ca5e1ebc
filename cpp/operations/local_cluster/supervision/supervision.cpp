#include "operations/local_cluster/supervision/supervision.hpp"

#include <fmt/format.h>

#include <sstream>
#include <thread>

#include "base/try.hpp"
#include "operations/local_cluster/ending.hpp"
#include "operations/local_cluster/logs.hpp"
#include "operations/local_cluster/supervision/supervisor.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr int kNoEndStatus = -1;

// These waits take milliseconds, and must not be left half done. So nothing interrupts them.
Result<void> sleep_briefly() {
  std::this_thread::sleep_for(std::chrono::milliseconds(1));
  return {};
}

std::optional<Supervision> parse_supervision(const std::filesystem::path& pid_file) {
  const std::string text = read_all(pid_file);
  if (!parse_pid_text(text)) return std::nullopt;
  std::istringstream in(text.substr(text.find('\n') + 1));
  Supervision found;
  std::string word;
  Duration::rep ended_at = 0;
  int end_status = kNoEndStatus;
  in >> word >> found.supervisor.pid >> found.supervisor.start_time >> found.first_pid >>
      found.restarts >> found.crashes >> ended_at >> end_status;
  if (!in || word != "supervisor" || found.supervisor.pid <= 0 || ended_at < 0) return std::nullopt;
  found.ended_at = Duration(ended_at);
  if (end_status != kNoEndStatus) found.end_status = end_status;
  return found;
}

// Returns the process that the new supervisor has started, or nothing if it has given up.
std::optional<Process> await_first_process(const Process& supervisor,
                                           const std::filesystem::path& pid_file) {
  constexpr auto kStartTimeout = std::chrono::seconds(30);
  const auto until = std::chrono::steady_clock::now() + kStartTimeout;
  for (bool is_last_look = false; !is_last_look; (void)sleep_briefly()) {
    is_last_look =
        supervisor.state() == ProcessState::stopped || std::chrono::steady_clock::now() >= until;
    const auto supervision = parse_supervision(pid_file);
    if (!supervision || supervision->supervisor.pid != supervisor.pid) continue;
    if (supervision->supervisor.start_time != supervisor.start_time) continue;
    if (supervision->first_pid == 0) continue;
    const auto process = read_pid_file(pid_file);
    if (process && process->pid == supervision->first_pid) return process;
    return Process{supervision->first_pid};  // It has ended already.
  }
  (void)signal_until_ended({supervisor}, "the supervisor", false, sleep_briefly);
  return std::nullopt;
}

std::optional<Process> start_supervised(const DaemonArguments& child,
                                        const config::Configuration& configuration) {
  // A record has no secret, so it cannot replace a file that names a user.
  const std::string settings_file = configuration.secret_key.empty() ? configuration.file : "";
  DaemonArguments supervisor{child.daemon.parent_path() / "paxledger",
                             {kSuperviseOption, child.pid_file, settings_file, child.daemon}};
  supervisor.flags.insert(supervisor.flags.end(), child.flags.begin(), child.flags.end());
  const auto pid = spawn(supervisor, log_file(child.pid_file));
  if (!pid) return std::nullopt;
  return await_first_process(Process::find(*pid), child.pid_file);
}

}  // namespace

std::string supervised_pid_text(const Process& process, const Supervision& supervision) {
  const std::string second =
      fmt::format("supervisor {} {} {} {} {} {} {}", supervision.supervisor.pid,
                  supervision.supervisor.start_time, supervision.first_pid, supervision.restarts,
                  supervision.crashes, supervision.ended_at.count(),
                  supervision.end_status.value_or(kNoEndStatus));
  return fmt::format("{:<79}\n{:<127}\n", pid_line(process), second);
}

std::optional<Supervision> read_supervision(const std::filesystem::path& pid_file) {
  const auto found = parse_supervision(pid_file);
  if (!found || !found->is_active()) return found;
  // The file may have come with a copy of the folder in which the supervisor has its log.
  const std::filesystem::path home = found->supervisor.log().parent_path();
  std::error_code unknown;
  if (home.empty() || std::filesystem::equivalent(home, pid_file.parent_path(), unknown)) {
    return found;
  }
  const auto original = parse_supervision(home / pid_file.filename());
  if (original && original->supervisor.pid == found->supervisor.pid) return std::nullopt;
  return found;
}

bool has_supervisor(const std::filesystem::path& pid_file) {
  const auto supervision = read_supervision(pid_file);
  return supervision && supervision->is_active();
}

bool awaits_restart(const std::filesystem::path& pid_file) {
  const auto process = read_pid_file(pid_file);
  return process && process->state() == ProcessState::stopped && has_supervisor(pid_file);
}

Result<Launched> launch_process(const DaemonArguments& arguments,
                                const config::Configuration& configuration,
                                const std::function<void(const std::string&)>& tell) {
  RETURN_IF_ERROR(cancel_restart(arguments.pid_file));
  const std::filesystem::path log = log_file(arguments.pid_file);
  const std::uintmax_t log_begin = rotate_log(log);
  if (!arguments.die_with_parent) {
    const auto process = start_supervised(arguments, configuration);
    if (process) return Launched{*process, log_begin, {}};
  }
  ASSIGN_OR_RETURN(pid, spawn(arguments, log));
  if (!arguments.die_with_parent) {
    tell(fmt::format("warning: process {} has no supervisor, so it stays down after a crash", pid));
  }
  const Process process = Process::find(pid);
  return Launched{process, log_begin, write_pid_file(arguments.pid_file, process)};
}

Result<bool> dismiss_supervisor(const std::filesystem::path& pid_file) {
  const auto supervision = read_supervision(pid_file);
  if (!supervision) return false;
  const bool was_active = supervision->is_active();
  RETURN_IF_ERROR(
      signal_until_ended({supervision->supervisor}, "the supervisor", false, sleep_briefly));
  return was_active;
}

Result<void> cancel_restart(const std::filesystem::path& pid_file) {
  ASSIGN_OR_RETURN(was_active, dismiss_supervisor(pid_file));
  const auto restarted = read_pid_file(pid_file);
  if (!was_active || !restarted) return {};
  return signal_until_ended({*restarted}, "a restarted process", true, sleep_briefly);
}

std::optional<std::string> take_end(const Process& process, const std::filesystem::path& pid_file) {
  const auto before = read_supervision(pid_file);
  if (!before || before->first_pid != process.pid) return process.reap();
  // The supervisor notes the end before it leaves.
  (void)cancel_restart(pid_file);
  const auto after = read_supervision(pid_file);
  if (!after || !after->end_status) return std::nullopt;
  return end_text(*after->end_status);
}

}  // namespace paxledger::local_cluster
