#include "operations/local_cluster/companions/running_companion.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/invariant.hpp"
#include "base/try.hpp"
#include "operations/local_cluster/ending.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

namespace paxledger::local_cluster {

RunningCompanion::RunningCompanion(CompanionHost host, const CompanionKind& kind)
    : host_(std::move(host)),
      prefix_(kind.prefix),
      label_(kind.label),
      holding_(kind.holding.value_or(CompanionKind::Holding())) {
  invariant(kind.holding.has_value(), "only a companion that holds messages takes signals");
}

std::filesystem::path RunningCompanion::pid_file() const {
  return host_.configuration.data_dir / (prefix_ + "pid");
}

std::optional<Process> RunningCompanion::find() const {
  const auto process = read_pid_file(pid_file());
  if (!process || process->state() == ProcessState::stopped) return std::nullopt;
  return process;
}

ProcessState RunningCompanion::state() const {
  const auto process = find();
  return process ? process->state() : ProcessState::stopped;
}

bool RunningCompanion::is_missing() const {
  const auto process = read_pid_file(pid_file());
  return process && (process->stopping || process->state() == ProcessState::stopped);
}

Result<void> RunningCompanion::check_is_wanted() const {
  return holding_.check_is_wanted(host_.configuration);
}

Result<void> RunningCompanion::signal(int number) const {
  const bool ends_it = number == SIGTERM || number == SIGKILL;
  ASSIGN_OR_RETURN(was_supervised, ends_it ? dismiss_supervisor(pid_file()) : Result<bool>(false));
  const std::optional<Process> found = find();
  if (!found) {
    if (was_supervised) return {};  // It has crashed, and now stays down.
    RETURN_IF_ERROR(check_is_wanted());
    if (holding_.answers(host_.configuration)) {
      return Error{ErrorCode::bad_request,
                   fmt::format("a service or a command of yours runs {}, not `paxledger up`. Stop "
                               "or restart it in that way",
                               label_)};
    }
    if (number == SIGTERM) return {};
    return Error{ErrorCode::bad_request, label_ + " is not running"};
  }
  Process process = *found;
  if (ends_it) {
    process.stopping = true;
    (void)write_pid_file(pid_file(), process);  // A full disk must not prevent a stop.
    const auto end = [&] {
      return signal_until_ended({process}, label_, number == SIGKILL, host_.sleep);
    };
    return number == SIGKILL ? end() : holding_.end_with(host_, end);  // A crash gives no notice.
  }
  if (::kill(process.pid, number) != 0) {
    return Error{ErrorCode::io, fmt::format("cannot signal {} (process {}): {}", label_,
                                            process.pid, std::strerror(errno))};
  }
  const ProcessState before = number == SIGSTOP ? ProcessState::running : ProcessState::paused;
  while (process.state() == before) RETURN_IF_ERROR(host_.sleep());
  return {};
}

Result<void> RunningCompanion::check_may_end() const {
  if (state() == ProcessState::stopped) return {};
  // A paused process cannot tell what it holds, and its stop would resume it anyway.
  if (state() == ProcessState::paused) RETURN_IF_ERROR(signal(SIGCONT));
  return holding_.check_may_end(host_);
}

}  // namespace paxledger::local_cluster
