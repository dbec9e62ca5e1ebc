#include "cli/coordination/supervisor.hpp"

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
#include <iostream>

#include "cli/terminal/escape.hpp"
#include "kv/layout.hpp"

namespace paxledger::cli {
namespace {

using SteadyTime = std::chrono::steady_clock::time_point;

// One message of the socket.
struct Order {
  int signal = 0;  // to pass on; else the following
  SteadyTime end;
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
                                 pid_t terminal_group) {
  ::setpgid(0, 0);
  if (::tcgetpgrp(STDIN_FILENO) == terminal_group) ::tcsetpgrp(STDIN_FILENO, ::getpid());
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  ::setenv("PAXLEDGER_LOCK", order.key.data(), 1);
  ::setenv("PAXLEDGER_LOCK_TOKEN", std::to_string(order.token).c_str(), 1);
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
  std::signal(SIGPIPE, SIG_DFL);
  std::vector<char*> words(command.size() + 1);
  std::ranges::transform(command, words.begin(), [](std::string& word) { return word.data(); });
  ::execvp(words.front(), words.data());
  const int error = errno;
  std::cerr << "paxledger: cannot run " << escape(command.front()) << ": " << std::strerror(error)
            << "\n";
  ::_exit(error == ENOENT ? 127 : 126);
}

// Until the command has ended. It is not reaped, so its process group stays its own.
Supervisor::End watch_over(pid_t child, int socket, SteadyTime end, Duration grace) {
  constexpr auto kLookInterval = std::chrono::milliseconds(5);
  bool is_stopping = false;
  for (;;) {
    siginfo_t info{};
    if (::waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOHANG | WNOWAIT) != 0)
      return {126};
    if (info.si_pid != 0)
      return {info.si_status + (info.si_code == CLD_EXITED ? 0 : 128), is_stopping};
    Order order;
    while (is_readable(socket, kLookInterval)) {
      const auto now = std::chrono::steady_clock::now();
      if (::recv(socket, &order, sizeof order, 0) <= 0) {
        end = std::min(end, now + grace);
        socket = -1;
      } else if (order.signal != 0) {
        ::kill(-child, order.signal);
      } else if (!is_stopping || order.end < end) {
        end = order.end;
      }
    }
    const auto now = std::chrono::steady_clock::now();
    if (now + grace >= end && !std::exchange(is_stopping, true)) ::kill(-child, SIGTERM);
    if (now >= end) ::kill(-child, SIGKILL);
  }
}

[[noreturn]] void supervise(const std::vector<std::string>& command, int socket, Duration grace) {
  // Signals for the process with the lock, also those of its terminal, must not stop this one.
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  std::signal(SIGCHLD, SIG_DFL);
  const pid_t terminal_group = ::getpgrp();
  ::setpgid(0, 0);
  Order first;
  if (::recv(socket, &first, sizeof first, 0) <= 0) ::_exit(0);
  Supervisor::End end{1, true};
  if (std::chrono::steady_clock::now() + grace < first.end) {
    const pid_t child = ::fork();
    if (child == 0) become_command(command, first, terminal_group);
    end = {126};
    if (child > 0) {
      ::setpgid(child, child);
      end = watch_over(child, socket, first.end, grace);
      ::kill(-child, SIGKILL);  // what it has left running would have no lock
      if (::tcgetpgrp(STDIN_FILENO) == child) ::tcsetpgrp(STDIN_FILENO, terminal_group);
      ::waitpid(child, nullptr, 0);
    }
  }
  ::send(socket, &end, sizeof end, MSG_NOSIGNAL);
  // Closing with orders unread could reset the connection before the other side has read this.
  while (::recv(socket, &first, sizeof first, 0) > 0) {
  }
  ::_exit(0);
}

}  // namespace

Result<Supervisor> Supervisor::start(const std::vector<std::string>& command, Duration grace) {
  std::array<int, 2> sockets{};
  const bool has_sockets =
      ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets.data()) == 0;
  const pid_t pid = has_sockets ? ::fork() : -1;
  if (pid < 0)
    return Error{ErrorCode::io, std::string("cannot start a process: ") + std::strerror(errno)};
  ::close(sockets[pid == 0 ? 0 : 1]);
  if (pid == 0) supervise(command, sockets[1], grace);
  return Supervisor(pid, sockets[0]);
}

Supervisor::~Supervisor() {
  if (pid_ == 0) return;
  ::close(socket_);
  ::waitpid(pid_, nullptr, 0);
}

void Supervisor::extend(SteadyTime end, const std::string& key, std::uint64_t token) const {
  Order order{.end = end, .token = token};
  key.copy(order.key.data(), order.key.size() - 1);
  ::send(socket_, &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void Supervisor::pass_on(int signal) const {
  const Order order{.signal = signal};
  ::send(socket_, &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

std::optional<Supervisor::End> Supervisor::wait(Duration timeout) const {
  if (!is_readable(socket_, timeout)) return std::nullopt;
  End end;
  return ::recv(socket_, &end, sizeof end, 0) > 0 ? end : End{128 + SIGKILL};
}

}  // namespace paxledger::cli
