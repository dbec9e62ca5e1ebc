#include "operations/local_cluster/supervision/supervisor.hpp"

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <ctime>
#include <fstream>
#include <iostream>
#include <utility>

#include "base/os/replace_file.hpp"
#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "network/config/quantities.hpp"
#include "operations/local_cluster/logs.hpp"
#include "operations/local_cluster/supervision/restart_rules.hpp"
#include "operations/local_cluster/supervision/supervision.hpp"

namespace paxledger::local_cluster {
namespace {

// How often the supervisor looks whether its pid file was deleted.
constexpr Duration kFileCheckInterval = std::chrono::seconds(1);

Duration steady_now() {
  return std::chrono::steady_clock::now().time_since_epoch();
}

class Supervisor {
 public:
  Supervisor(DaemonArguments child, std::filesystem::path settings_file);

  // Makes the pid file, and starts the process. After an error, there is neither.
  [[nodiscard]] Result<void> begin();
  // Returns once the process is to stay down, or the supervisor is dismissed.
  void watch();

 private:
  [[nodiscard]] Result<void> start(const std::vector<std::string>& flags);
  // Each of the next three returns false if the supervisor must end.
  [[nodiscard]] bool await_crash();
  [[nodiscard]] bool restart();
  [[nodiscard]] bool sleep_until(Duration until);
  // Waits for a signal, for `timeout` at most. Returns whether the supervisor is dismissed.
  [[nodiscard]] bool is_dismissed_within(Duration timeout) const;

  [[nodiscard]] bool write_pid() const;
  [[nodiscard]] bool has_file_in_place() const;
  void say(const std::string& text) const;

  DaemonArguments child_;
  std::filesystem::path settings_file_;
  sigset_t signals_{};
  os::Descriptor file_;
  Supervision supervision_{.supervisor = Process::find(::getpid())};
  Process process_{::getpid()};  // Without a start time, it counts as ended.
  Duration started_at_{};
};

Supervisor::Supervisor(DaemonArguments child, std::filesystem::path settings_file)
    : child_(std::move(child)), settings_file_(std::move(settings_file)) {
  sigemptyset(&signals_);
  for (const int number : {SIGTERM, SIGINT, SIGHUP, SIGCHLD}) sigaddset(&signals_, number);
  ::pthread_sigmask(SIG_BLOCK, &signals_, nullptr);
}

Result<void> Supervisor::begin() {
  RETURN_IF_ERROR(os::replace_file(child_.pid_file, supervised_pid_text(process_, supervision_),
                                   {.sync = os::Sync::nothing}));
  file_ = os::Descriptor(::open(child_.pid_file.c_str(), O_WRONLY | O_CLOEXEC));
  auto started = start(child_.flags);
  std::error_code ignored;
  if (!started) std::filesystem::remove(child_.pid_file, ignored);
  return started;
}

void Supervisor::watch() {
  while (await_crash() && restart()) {
  }
}

Result<void> Supervisor::start(const std::vector<std::string>& flags) {
  ASSIGN_OR_RETURN(
      pid, spawn({child_.daemon, flags, false, child_.pid_file}, log_file(child_.pid_file)));
  const Supervision before = supervision_;
  if (supervision_.first_pid == 0) {
    supervision_.first_pid = pid;
  } else {
    ++supervision_.restarts;
  }
  process_ = Process::find(pid);
  started_at_ = steady_now();
  if (write_pid()) return {};
  // No command could find the process.
  ::kill(pid, SIGKILL);
  ::waitpid(pid, nullptr, 0);
  supervision_ = before;
  return Error{ErrorCode::io, "cannot write " + child_.pid_file.string()};
}

bool Supervisor::await_crash() {
  int status = 0;
  bool is_dismissed = false;
  while (::waitpid(process_.pid, &status, WNOHANG) != process_.pid) {
    if (is_dismissed) return false;
    is_dismissed = is_dismissed_within(kFileCheckInterval);
  }
  supervision_.ended_at = steady_now();
  supervision_.end_status = status;
  if (supervision_.ended_at - started_at_ >= kStableRun) supervision_.crashes = 0;
  const bool has_crashed = is_crash(child_.pid_file, status);
  if (has_crashed) ++supervision_.crashes;
  (void)write_pid();
  return has_crashed && !is_dismissed;
}

bool Supervisor::restart() {
  const std::string end =
      fmt::format("process {} ended with {}", process_.pid, end_text(*supervision_.end_status));
  for (;; ++supervision_.crashes) {
    const Duration pause = pause_after(supervision_.crashes);
    if (!sleep_until(steady_now() + pause) || !has_file_in_place()) return false;
    (void)rotate_log(log_file(child_.pid_file));
    const auto flags = flags_for_restart(child_, settings_file_);
    if (!flags) {
      say(fmt::format("{}, and stays down: {}", end, flags.error().message));
      return false;
    }
    say(fmt::format("{}; starting it again after {}", end, config::format_duration(pause)));
    const auto started = start(*flags);
    if (started) return true;
    say(started.error().message);
  }
}

bool Supervisor::sleep_until(Duration until) {
  for (Duration now = steady_now(); now < until; now = steady_now()) {
    if (is_dismissed_within(std::min(until - now, kFileCheckInterval))) return false;
  }
  return true;
}

bool Supervisor::is_dismissed_within(Duration timeout) const {
  const auto whole = std::chrono::floor<std::chrono::seconds>(timeout);
  const timespec wait{whole.count(), (timeout - whole).count()};
  const int number = ::sigtimedwait(&signals_, nullptr, &wait);
  if (number == SIGTERM || number == SIGINT) return true;
  struct stat own {};
  return ::fstat(file_.get(), &own) == 0 && own.st_nlink == 0;
}

bool Supervisor::write_pid() const {
  const std::string text = supervised_pid_text(process_, supervision_);
  return ::pwrite(file_.get(), text.data(), text.size(), 0) == std::ssize(text);
}

bool Supervisor::has_file_in_place() const {
  struct stat own {};
  struct stat named {};
  return ::fstat(file_.get(), &own) == 0 && ::stat(child_.pid_file.c_str(), &named) == 0 &&
         own.st_dev == named.st_dev && own.st_ino == named.st_ino;
}

// The output of this process may be a log that was renamed since.
void Supervisor::say(const std::string& text) const {
  const os::Descriptor log(
      ::open(log_file(child_.pid_file).c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  const std::tm now =
      fmt::localtime(std::chrono::system_clock::to_time_t(os::to_time_point(os::wall_now())));
  (void)os::write_fully(log.get(), fmt::format("{:%Y-%m-%dT%H:%M:%S} supervisor: {}\n", now, text));
}

}  // namespace

int run_supervisor(const std::vector<std::string>& arguments) {
  constexpr std::ptrdiff_t kFirstFlag = 3;
  if (std::ssize(arguments) < kFirstFlag) {
    std::cerr << "paxledger: " << kSuperviseOption << " is only for `paxledger up` itself\n";
    return 2;
  }
  ::prctl(PR_SET_NAME, "up-supervisor");
  Supervisor supervisor({.daemon = arguments[2],
                         .flags = {arguments.begin() + kFirstFlag, arguments.end()},
                         .pid_file = arguments[0]},
                        arguments[1]);
  if (const auto begun = supervisor.begin(); !begun) {
    std::cerr << "supervisor: " << begun.error().message << "\n";
    return 1;
  }
  supervisor.watch();
  return 0;
}

}  // namespace paxledger::local_cluster
