#include "operations/local_cluster/ending.hpp"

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

}  // namespace paxledger::local_cluster
