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

// Returns true to leave out a process and all its descendants.
using SkipProcess = std::function<bool(const Descendant&)>;

// Lists parents before their children. The list is empty without a /proc of this PID namespace.
[[nodiscard]] std::vector<Descendant> descendants(const SkipProcess& is_skipped = {});

// Sends SIGKILL until all have ended, and reaps children. Warns of those that it may not signal.
void kill_descendants(const SkipProcess& is_skipped = {});

}  // namespace paxledger::cli
