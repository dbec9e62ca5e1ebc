// The processes below this one. To keep orphans among them, set PR_SET_CHILD_SUBREAPER.
#pragma once

#include <sys/types.h>

#include <functional>
#include <vector>

namespace paxledger::cli {

struct Descendant {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t group = 0;
  pid_t session = 0;
  bool has_ended = false;  // but is not reaped
};

// True leaves out a process, and all below it.
using Spared = std::function<bool(const Descendant&)>;

// Parents come before their children. Empty without a /proc of this PID namespace.
[[nodiscard]] std::vector<Descendant> descendants(const Spared& is_spared = {});

// Sends SIGKILL until all have ended, and reaps children. Warns of those that it may not signal.
void kill_descendants(const Spared& is_spared = {});

}  // namespace paxledger::cli
