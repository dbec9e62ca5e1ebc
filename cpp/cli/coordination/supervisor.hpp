// Runs a command for no longer than a lock is certain to be held.
//
// The supervisor is a process of its own, which must hear of each renewal. So the command is
// stopped in time also if the process with the lock is paused or killed.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"

namespace paxledger::cli {

class Supervisor {
 public:
  // The command gets SIGTERM `grace` before the end, and SIGKILL at the end; so does all else in
  // its process group. Precondition: this process has one thread. Errors: io.
  static Result<Supervisor> start(const std::vector<std::string>& command, Duration grace);
  Supervisor(Supervisor&& other) noexcept
      : pid_(std::exchange(other.pid_, 0)), socket_(std::exchange(other.socket_, -1)) {}
  Supervisor& operator=(Supervisor&&) = delete;
  // Stops the command, and waits for that.
  ~Supervisor();

  // The first call starts the command, with PAXLEDGER_LOCK and PAXLEDGER_LOCK_TOKEN in its
  // environment. `end`: until when the lock is certain.
  void extend(std::chrono::steady_clock::time_point end, const std::string& key,
              std::uint64_t token) const;
  void pass_on(int signal) const;

  struct End {
    int code = 0;              // as a shell reports it
    bool was_stopped = false;  // because the time was up
  };
  // Nothing if it still runs after that time.
  [[nodiscard]] std::optional<End> wait(Duration timeout) const;

 private:
  Supervisor(pid_t pid, int socket) : pid_(pid), socket_(socket) {}

  pid_t pid_;
  int socket_;
};

}  // namespace paxledger::cli
