#include "operations/local_cluster/companions/supervisor.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>

#include "base/try.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "operations/local_cluster/companions/mirror.hpp"
#include "operations/local_cluster/companions/running_companion.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/edits/records.hpp"

namespace paxledger::local_cluster {
namespace {

// Returns the process of a pid file, unless that has ended or was told to.
std::optional<Process> find_lasting(const std::filesystem::path& pid_file) {
  const auto process = read_pid_file(pid_file);
  if (!process || process->state() == ProcessState::stopped || process->is_stopping()) return {};
  return process;
}

Result<void> move_pid_file(const std::filesystem::path& from, const std::filesystem::path& to) {
  std::error_code error;
  std::filesystem::rename(record_file(from), record_file(to), error);  // The record may not exist.
  std::filesystem::rename(from, to, error);
  if (!error) return {};
  return Error{ErrorCode::io, fmt::format("cannot rename {}: {}", from.string(), error.message())};
}

}  // namespace

std::vector<CompanionKind> companion_kinds() {
  // The mirror comes first, because a front would take the first revision of a new cluster.
  return {mirror_kind(), etcd_front_kind(), zeromq_front_kind()};
}

std::vector<CompanionKind> holding_kinds() {
  std::vector<CompanionKind> kinds = companion_kinds();
  std::erase_if(kinds, [](const CompanionKind& kind) { return !kind.holding; });
  return kinds;
}

std::vector<CompanionKind> stateless_kinds() {
  std::vector<CompanionKind> kinds = companion_kinds();
  std::erase_if(kinds, [](const CompanionKind& kind) { return kind.holding.has_value(); });
  return kinds;
}

CompanionHost host_of(Context& context) {
  // The companions come from the same installation as the nodes.
  std::filesystem::path daemon = context.options().daemon;
  if (daemon.empty()) {
    if (const auto found = find_program("paxledgerd")) daemon = *found;
  }
  return {.configuration = context.configuration(),
          .programs = daemon.parent_path(),
          .die_with_parent = context.options().dies_with_this_process,
          .tell = std::bind_front(&Context::tell, &context),
          .sleep = std::bind_front(&Context::sleep, &context),
          .note_losses = std::bind_front(&Context::note_losses, &context)};
}

Supervisor supervise(Context& context, std::vector<CompanionKind> kinds) {
  return Supervisor(host_of(context), std::move(kinds));
}

Result<std::filesystem::path> CompanionHost::program(const std::string& name) const {
  if (programs.empty()) return find_program(name);
  if (::access((programs / name).c_str(), X_OK) == 0) return programs / name;
  return Error{ErrorCode::io, fmt::format("cannot find {} in {}", name, programs.string())};
}

Result<void> Supervisor::start(Duration timeout) const {
  for (const CompanionKind& kind : kinds_) {
    ASSIGN_OR_RETURN(companions, kind.describe(host_, timeout));
    std::vector<std::string> problems;
    ErrorCode code = ErrorCode::io;
    for (const Companion& companion : companions) {
      auto started = keep_running(companion);
      if (started) continue;
      code = started.error().code;
      if (code == ErrorCode::shutting_down) return started;
      problems.push_back(started.error().message);
    }
    if (!problems.empty()) return Error{code, fmt::format("{}", fmt::join(problems, "\n"))};
  }
  return {};
}

Result<void> Supervisor::restart(Duration timeout, DataLoss loss) const {
  for (const CompanionKind& kind : kinds_) {
    if (kind.holding && loss == DataLoss::refuse) {
      RETURN_IF_ERROR(RunningCompanion(host_, kind).check_may_end());
    }
    RETURN_IF_ERROR(ending(kind, [&] { return restart(kind, timeout); }));
  }
  return {};
}

Result<void> Supervisor::restart(const CompanionKind& kind, Duration timeout) const {
  ASSIGN_OR_RETURN(companions, kind.describe(host_, timeout));
  Files unnamed = find_pid_files(host_.configuration.data_dir, kind.prefix);
  for (const Companion& companion : companions) {
    std::erase(unnamed, file_of(companion, ".pid"));
    std::erase(unnamed, file_of(companion, ".old.pid"));
  }
  RETURN_IF_ERROR(end(unnamed, kind.label, false));
  for (const Companion& companion : companions) RETURN_IF_ERROR(replace(companion));
  return {};
}

Result<void> Supervisor::check_may_end() const {
  for (const CompanionKind& kind : kinds_) {
    if (kind.holding) RETURN_IF_ERROR(RunningCompanion(host_, kind).check_may_end());
  }
  return {};
}

Result<void> Supervisor::stop(bool kill) const {
  Result<void> first_error;
  for (const CompanionKind& kind : kinds_) {
    const auto end_kind = [&] {
      return end(find_pid_files(host_.configuration.data_dir, kind.prefix), kind.label, kill);
    };
    auto ended = kill ? end_kind() : ending(kind, end_kind);
    if (!ended && first_error) first_error = std::move(ended);
  }
  return first_error;
}

Result<void> Supervisor::ending(const CompanionKind& kind,
                                const std::function<Result<void>()>& step) const {
  return kind.holding ? RunningCompanion(host_, kind).count_losses_of(step) : step();
}

Result<void> Supervisor::keep_running(const Companion& companion) const {
  const auto process = find_lasting(file_of(companion, ".pid"));
  // After an interrupted overlap, it is unknown whether the newer process serves.
  if (!process || find_lasting(file_of(companion, ".old.pid"))) return replace(companion);
  host_.tell(fmt::format("{} is already {} (process {})", companion.label,
                         to_string(process->state()), process->pid));
  return {};
}

Result<void> Supervisor::replace(const Companion& companion) const {
  const auto current = file_of(companion, ".pid");
  const auto old = file_of(companion, ".old.pid");
  if (companion.overlaps && find_lasting(current) && !find_lasting(old)) {
    RETURN_IF_ERROR(end({old}, companion.label, false));
    RETURN_IF_ERROR(move_pid_file(current, old));
  }
  RETURN_IF_ERROR(end({current}, companion.label, false));
  auto launched = launch(companion);
  if (!launched) {
    // The old process keeps serving.
    if (find_lasting(old) && !find_lasting(current)) (void)move_pid_file(old, current);
    return launched;
  }
  const bool has_overlapped = find_lasting(old).has_value();
  RETURN_IF_ERROR(end({old}, companion.label, false));
  if (has_overlapped && companion.after_overlap) companion.after_overlap();
  return {};
}

Result<void> Supervisor::launch(const Companion& companion) const {
  if (companion.prepare) {
    ASSIGN_OR_RETURN(is_wanted, companion.prepare());
    if (!is_wanted) return {};
  }
  const auto pid_file = file_of(companion, ".pid");
  const auto log = file_of(companion, ".log");
  const auto log_begin = rotate_log(log);
  ASSIGN_OR_RETURN(
      pid, spawn({companion.program, companion.flags, host_.die_with_parent, pid_file}, log));
  const Process process = Process::find(pid);
  if (const auto written = write_pid_file(pid_file, process); !written) {
    ::kill(pid, SIGKILL);  // No command could find it again.
    return Error{ErrorCode::io,
                 fmt::format("cannot start {}: {}", companion.label, written.error().message)};
  }
  (void)write_record(pid_file, host_.configuration, pid);
  const auto remark = companion.await(process);
  std::string failure;
  if (process.state() == ProcessState::stopped) {
    failure = "ended with " + process.reap().value_or("an error");
  } else if (remark) {
    host_.tell(fmt::format("started {} (process {}){}{}", companion.label, pid,
                           remark->empty() ? "" : ", but ", *remark));
    return {};
  } else if (remark.error().code == ErrorCode::timeout) {
    failure = remark.error().message;
  } else {
    return remark.error();
  }
  (void)end({pid_file}, companion.label, true);
  return Error{ErrorCode::io, fmt::format("{}{}{} {}. {}", companion.label,
                                          companion.address.empty() ? "" : " at ",
                                          companion.address, failure, quote_log(log, log_begin))};
}

Result<void> Supervisor::end(const Files& pid_files, std::string_view label, bool kill) const {
  std::vector<Process> left;
  for (const auto& file : pid_files) {
    auto process = read_pid_file(file);
    if (!process) continue;
    process->stopping = true;  // so that a start does not count on it, if this wait is interrupted
    (void)write_pid_file(file, *process);
    left.push_back(*process);
  }
  RETURN_IF_ERROR(signal_until_ended(left, label, kill, host_.sleep));
  std::error_code ignored;
  for (const auto& file : pid_files) {
    std::filesystem::remove(file, ignored);
    std::filesystem::remove(record_file(file), ignored);
  }
  return {};
}

std::filesystem::path Supervisor::file_of(const Companion& companion, const char* suffix) const {
  return host_.configuration.data_dir / (companion.name + suffix);
}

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
