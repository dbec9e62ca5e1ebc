#include "tools/cli/coordination/supervisor.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <iostream>

#include "core/kv/commands/layout.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// The process with the lock sends this to the supervisor: a signal to pass on, or a new end.
struct Order {
  int signal = 0;  // to pass on
  bool job_has_it = false;
  // `end`, `token` and `key` apply only if `signal` is 0.
  Duration end{};
  std::uint64_t token = 0;
  std::array<char, kv::kKeyBytesMax + 1> key{};
};

bool is_readable(int socket, Duration timeout) {
  pollfd waited{socket, POLLIN, 0};
  return ::poll(&waited, 1,
                static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(timeout).count())) >
         0;
}

[[noreturn]] void become_command(std::vector<std::string> command, const Order& order,
                                 pid_t supervisor) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != supervisor) ::_exit(126);
  ::setenv("PAXLEDGER_LOCK", order.key.data(), 1);
  ::setenv("PAXLEDGER_LOCK_TOKEN", std::to_string(order.token).c_str(), 1);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  std::vector<char*> words(command.size() + 1);
  std::ranges::transform(command, words.begin(), [](std::string& word) { return word.data(); });
  ::execvp(words.front(), words.data());
  const int error = errno;
  std::cerr << "paxledger: cannot run " << escape(command.front()) << ": " << std::strerror(error)
            << "\n";
  ::_exit(error == ENOENT ? 127 : 126);
}

// Signals each process once. Precondition: `child` is not reaped, so that its id is not reused.
void signal_command(pid_t child, int signal, const SkipProcess& is_skipped = {}) {
  const bool leads_group = ::getpgid(child) == child;
  const auto found = descendants(is_skipped);  // first, to leave out what a handler starts
  ::kill(leads_group ? -child : child, signal);
  for (const Descendant& process : found) {
    if ((leads_group ? process.group : process.pid) != child) ::kill(process.pid, signal);
  }
}

// Reaps the orphans that have ended, but not `child`.
std::optional<Supervisor::End> end_of_command(pid_t child, bool is_stopping) {
  for (;;) {
    siginfo_t info{};
    if (::waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) != 0) return Supervisor::End{126};
    if (info.si_pid == 0) return std::nullopt;
    if (info.si_pid == child) {
      const int signal = info.si_code == CLD_EXITED ? 0 : info.si_status;
      return Supervisor::End{signal == 0 ? info.si_status : 128 + signal, is_stopping, signal};
    }
    ::waitpid(info.si_pid, nullptr, 0);
  }
}

// Waits for the end of the command, and stops it when its time is up. `job` is the process group
// of the process with the lock.
Supervisor::End watch_over(pid_t child, pid_t job, int socket, Duration end, Duration grace) {
  constexpr auto kLookInterval = std::chrono::milliseconds(5);
  bool is_stopping = false;
  for (;;) {
    if (const auto ended = end_of_command(child, is_stopping)) return *ended;
    Order order;
    while (is_readable(socket, kLookInterval)) {
      if (::recv(socket, &order, sizeof order, 0) <= 0) {
        end = std::min(end, Supervisor::now() + grace);
        socket = -1;
      } else if (order.signal != 0) {
        const pid_t group = ::getpgid(child);
        if (order.job_has_it && group == job) continue;
        signal_command(child, order.signal,
                       [group](const Descendant& each) { return each.group != group; });
      } else if (!is_stopping || order.end < end) {
        end = order.end;
      }
    }
    const Duration now = Supervisor::now();
    if (now + grace < end) continue;
    const bool is_warned = std::exchange(is_stopping, true);
    if (now >= end) {
      ::kill(child, SIGKILL);
      signal_command(child, SIGKILL);
    } else if (!is_warned) {
      signal_command(child, SIGTERM);
      signal_command(child, SIGCONT);  // after Ctrl-Z
    }
  }
}

bool has_controlling_terminal() {
  return os::Descriptor(::open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)).is_open();
}

Supervisor::End run_supervised(const std::vector<std::string>& command, const Order& first,
                               int socket, Duration grace) {
  const pid_t supervisor = ::getpid();
  const pid_t job = ::getpgrp();
  const pid_t session = ::getsid(0);
  const bool stays_in_job = has_controlling_terminal();
  const pid_t child = ::fork();
  if (child < 0) return {126};
  if (!stays_in_job) ::setpgid(child, child);  // in both processes, whichever runs first
  if (child == 0) become_command(command, first, supervisor);
  // Escape SIGSTOP and SIGKILL for the job. In another group of the same session, the kernel would
  // take this process for a shell that controls the job.
  ::setsid();
  const Supervisor::End end = watch_over(child, job, socket, first.end, grace);
  // What it has left running would have no lock. Only the daemons of a command that has finished
  // may stay.
  const bool has_finished = !end.was_stopped && end.signal == 0;
  ::kill(-child, SIGKILL);
  ::waitpid(child, nullptr, 0);
  kill_descendants([&](const Descendant& each) { return has_finished && each.session != session; });
  return end;
}

[[noreturn]] void supervise(const std::vector<std::string>& command, int socket, Duration grace) {
  // Signals for the process with the lock, also those of its terminal, must not stop this one.
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  std::signal(SIGCHLD, SIG_DFL);
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  ::prctl(PR_SET_NAME, "lock-supervisor");  // to outlive `killall -9 paxledger`
  Order first;
  if (::recv(socket, &first, sizeof first, 0) <= 0) ::_exit(0);
  Supervisor::End end{1, true};
  if (Supervisor::now() + grace < first.end) end = run_supervised(command, first, socket, grace);
  ::send(socket, &end, sizeof end, MSG_NOSIGNAL);
  // Closing with orders unread could reset the connection before the other side has read this.
  while (::recv(socket, &first, sizeof first, 0) > 0) {
  }
  ::_exit(0);
}

}  // namespace

Result<Supervisor> Supervisor::start(const std::vector<std::string>& command, Duration grace) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  auto inherited = descendants();
  std::array<int, 2> sockets{-1, -1};
  const bool has_sockets =
      ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) == 0;
  os::Descriptor own_end(sockets[0]);
  const os::Descriptor other_end(sockets[1]);
  const pid_t pid = has_sockets ? ::fork() : -1;
  if (pid < 0)
    return Error{ErrorCode::io, std::string("cannot start a process: ") + std::strerror(errno)};
  if (pid == 0) {
    own_end.reset();
    supervise(command, other_end.get(), grace);
  }
  return Supervisor(pid, std::move(own_end), std::move(inherited));
}

Supervisor::~Supervisor() {
  if (pid_ == 0) return;
  socket_.reset();
  ::waitpid(pid_, nullptr, 0);
}

Duration Supervisor::now() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::duration_cast<Duration>(std::chrono::seconds(time.tv_sec) +
                                              std::chrono::nanoseconds(time.tv_nsec));
}

void Supervisor::extend(Duration end, const std::string& key, std::uint64_t token) const {
  Order order{.end = end, .token = token};
  key.copy(order.key.data(), order.key.size() - 1);
  ::send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
  ::kill(pid_, SIGCONT);  // a paused supervisor would miss the end
}

void Supervisor::pass_on(int signal, bool job_has_it) const {
  const Order order{.signal = signal, .job_has_it = job_has_it};
  ::send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

std::optional<Supervisor::End> Supervisor::wait(Duration timeout) const {
  if (!is_readable(socket_.get(), timeout)) return std::nullopt;
  End end;
  if (::recv(socket_.get(), &end, sizeof end, 0) > 0) return end;
  kill_descendants([this](const Descendant& each) {
    return std::ranges::count(inherited_, each.pid, &Descendant::pid) > 0;
  });
  std::cerr << "paxledger: the supervisor was killed; the command was stopped\n";
  return End{128 + SIGKILL};
}

}  // namespace paxledger::cli
