// Runs a command for no longer than a lock is certain to be held.
//
// The supervisor is a process of its own, which must hear of each renewal. So the command is
// stopped in time also if the process with the lock is paused or killed. If the supervisor is
// killed, the process with the lock stops the command. See docs/decisions/0052.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/os/descriptor.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/cli/coordination/descendants.hpp"

namespace paxledger::cli {

class Supervisor {
 public:
  // The command gets SIGTERM `grace` before the end, and SIGKILL at the end; so do all of its
  // descendants. Precondition: this process has one thread. Errors: io.
  static Result<Supervisor> start(const std::vector<std::string>& command, Duration grace);
  Supervisor(Supervisor&& other) noexcept
      : pid_(std::exchange(other.pid_, 0)),
        socket_(std::move(other.socket_)),
        inherited_(std::move(other.inherited_)) {}
  Supervisor& operator=(Supervisor&&) = delete;
  // Stops the command, and waits for that.
  ~Supervisor();

  // Returns the time since boot. It includes the time for which the machine was suspended.
  [[nodiscard]] static Duration now();
  // The first call starts the command, with PAXLEDGER_LOCK and PAXLEDGER_LOCK_TOKEN in its
  // environment. The lock is certain until `end`.
  void extend(Duration end, const std::string& key, std::uint64_t token) const;
  // Signals the command's process group. `job_has_it` says that our whole group got the signal.
  void pass_on(int signal, bool job_has_it) const;

  struct End {
    int code = 0;              // as a shell reports it
    bool was_stopped = false;  // because the time was up
    int signal = 0;            // that it died of
  };
  // Waits for the end of the command. Returns nothing if it still runs after `timeout`.
  [[nodiscard]] std::optional<End> wait(Duration timeout) const;

 private:
  Supervisor(pid_t pid, os::Descriptor socket, std::vector<Descendant> inherited)
      : pid_(pid), socket_(std::move(socket)), inherited_(std::move(inherited)) {}

  pid_t pid_;
  os::Descriptor socket_;
  // The children that this process had before exec, which do not belong to the command.
  std::vector<Descendant> inherited_;
};

}  // namespace paxledger::cli
