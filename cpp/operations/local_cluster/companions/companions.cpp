#include "operations/local_cluster/companions/companions.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <csignal>

#include "base/try.hpp"
#include "operations/local_cluster/companions/etcd_front.hpp"
#include "operations/local_cluster/companions/mirror.hpp"
#include "operations/local_cluster/companions/running_companion.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "operations/local_cluster/edits/records.hpp"
#include "operations/local_cluster/ending.hpp"
#include "operations/local_cluster/logs.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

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
          .note_unstored = std::bind_front(&Context::note_unstored, &context)};
}

Companions companions_of(Context& context, std::vector<CompanionKind> kinds) {
  return Companions(host_of(context), std::move(kinds));
}

Result<std::filesystem::path> CompanionHost::program(const std::string& name) const {
  if (programs.empty()) return find_program(name);
  if (::access((programs / name).c_str(), X_OK) == 0) return programs / name;
  return Error{ErrorCode::io, fmt::format("cannot find {} in {}", name, programs.string())};
}

Result<void> Companions::start(Duration timeout) const {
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

Result<void> Companions::restart(Duration timeout, const RestartOptions& options) const {
  for (const CompanionKind& kind : kinds_) RETURN_IF_ERROR(restart(kind, timeout, options));
  return {};
}

Result<void> Companions::restart(const CompanionKind& kind, Duration timeout,
                                 const RestartOptions& options) const {
  ASSIGN_OR_RETURN(companions, kind.describe(host_, timeout));
  Files unnamed = find_pid_files(host_.configuration.data_dir, kind.prefix);
  std::vector<const Companion*> replaced;
  for (const Companion& companion : companions) {
    std::erase(unnamed, file_of(companion, ".pid"));
    std::erase(unnamed, file_of(companion, ".old.pid"));
    ASSIGN_OR_RETURN(is_reloaded, options.is_forced ? Result<bool>(false) : reload(companion));
    if (!is_reloaded) replaced.push_back(&companion);
  }
  if (unnamed.empty() && replaced.empty()) return {};
  if (kind.holding && options.loss == DataLoss::refuse) {
    RETURN_IF_ERROR(RunningCompanion(host_, kind).check_may_end());
  }
  return ending(kind, [&]() -> Result<void> {
    RETURN_IF_ERROR(end(unnamed, kind.label, false));
    for (const Companion* companion : replaced) RETURN_IF_ERROR(replace(*companion));
    return {};
  });
}

Result<bool> Companions::reload(const Companion& companion) const {
  const auto process = find_lasting(file_of(companion, ".pid"));
  if (!companion.reload || !process || find_lasting(file_of(companion, ".old.pid"))) return false;
  ASSIGN_OR_RETURN(is_reloaded, companion.reload(*process));
  if (is_reloaded) RETURN_IF_ERROR(settle(companion));
  return is_reloaded;
}

Result<void> Companions::settle(const Companion& companion) const {
  const auto pid_file = file_of(companion, ".pid");
  const auto process = read_pid_file(pid_file);
  if (!companion.settle || !process) return {};
  ASSIGN_OR_RETURN(is_needed, companion.settle(*process));
  return is_needed ? Result<void>() : end({pid_file}, companion.label, false);
}

Result<void> Companions::check_may_end() const {
  for (const CompanionKind& kind : kinds_) {
    if (kind.holding) RETURN_IF_ERROR(RunningCompanion(host_, kind).check_may_end());
  }
  return {};
}

Result<void> Companions::stop(bool kill) const {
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

Result<void> Companions::ending(const CompanionKind& kind,
                                const std::function<Result<void>()>& step) const {
  const bool has_run = !find_pid_files(host_.configuration.data_dir, kind.prefix).empty();
  return kind.holding && has_run ? kind.holding->end_with(host_, step) : step();
}

Result<void> Companions::keep_running(const Companion& companion) const {
  const auto process = find_lasting(file_of(companion, ".pid"));
  // After an interrupted overlap, it is unknown whether the newer process serves.
  if (!process || find_lasting(file_of(companion, ".old.pid"))) return replace(companion);
  host_.tell(fmt::format("{} is already {} (process {})", companion.label,
                         to_string(process->state()), process->pid));
  return {};
}

Result<void> Companions::replace(const Companion& companion) const {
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
  RETURN_IF_ERROR(end({old}, companion.label, false));
  return settle(companion);
}

Result<void> Companions::launch(const Companion& companion) const {
  if (companion.prepare) {
    ASSIGN_OR_RETURN(is_wanted, companion.prepare());
    if (!is_wanted) return {};
  }
  const auto pid_file = file_of(companion, ".pid");
  ASSIGN_OR_RETURN(launched, launch_process({companion.program, companion.flags,
                                             host_.die_with_parent, pid_file},
                                            host_.configuration, host_.tell));
  const Process& process = launched.process;
  const pid_t pid = process.pid;
  if (!launched.recorded) {
    ::kill(pid, SIGKILL);  // No command could find it again.
    return Error{ErrorCode::io, fmt::format("cannot start {}: {}", companion.label,
                                            launched.recorded.error().message)};
  }
  (void)write_record(pid_file, host_.configuration, pid);
  const auto remark = companion.await(process);
  std::string failure;
  if (process.state() == ProcessState::stopped) {
    const std::string how = take_end(process, pid_file).value_or("an error");
    if (companion.may_finish && how == end_text(0)) return {};
    failure = "ended with " + how;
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
  return Error{
      ErrorCode::io,
      fmt::format("{}{}{} {}. {}", companion.label, companion.address.empty() ? "" : " at ",
                  companion.address, failure, quote_log(log_file(pid_file), launched.log_begin))};
}

Result<void> Companions::end(const Files& pid_files, std::string_view label, bool kill) const {
  std::vector<Process> left;
  for (const auto& file : pid_files) {
    RETURN_IF_ERROR(dismiss_supervisor(file));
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

std::filesystem::path Companions::file_of(const Companion& companion, const char* suffix) const {
  return host_.configuration.data_dir / (companion.name + suffix);
}

}  // namespace paxledger::local_cluster
