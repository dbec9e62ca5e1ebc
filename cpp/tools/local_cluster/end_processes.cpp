#include "tools/local_cluster/end_processes.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>

#include "base/try.hpp"

namespace paxledger::local_cluster {

Result<void> signal_until_ended(std::vector<Process> left, std::string_view name, bool kill,
                                const std::function<Result<void>()>& sleep) {
  using std::chrono::steady_clock;
  constexpr auto kGracePeriod = std::chrono::seconds(10);
  const auto forget_ended = [&left] {
    std::erase_if(left, [](const Process& process) {
      if (process.state() != ProcessState::stopped) return false;
      // Unless the pid is that of another process by now.
      if (Process::find(process.pid).start_time == process.start_time) (void)process.reap();
      return true;
    });
  };
  forget_ended();
  for (const int number : {kill ? SIGKILL : SIGTERM, SIGKILL}) {
    for (const Process& process : left) {
      if (::kill(process.pid, number) != 0 && errno != ESRCH) {
        return Error{ErrorCode::io, fmt::format("cannot signal {} (process {}): {}", name,
                                                process.pid, std::strerror(errno))};
      }
      ::kill(process.pid, SIGCONT);  // a paused process does not handle SIGTERM
    }
    const auto until = steady_clock::now() + kGracePeriod;
    for (; !left.empty() && steady_clock::now() < until; forget_ended()) {
      RETURN_IF_ERROR(sleep());
    }
  }
  if (!left.empty()) {
    return Error{ErrorCode::io,
                 fmt::format("{} (process {}) did not end when killed", name, left.front().pid)};
  }
  return {};
}

Result<void> end_processes(const std::vector<std::filesystem::path>& files, std::string_view name,
                           bool kill, const std::function<Result<void>()>& sleep) {
  std::vector<Process> left;
  for (const auto& file : files) {
    auto process = read_pid_file(file);
    if (!process) continue;
    process->stopping = true;  // so that a start does not count on it, if this wait is interrupted
    (void)write_pid_file(file, *process);
    left.push_back(*process);
  }
  RETURN_IF_ERROR(signal_until_ended(left, name, kill, sleep));
  std::error_code ignored;
  for (const auto& file : files) std::filesystem::remove(file, ignored);
  return {};
}

}  // namespace paxledger::local_cluster
