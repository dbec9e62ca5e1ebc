// The supervisor: the small parent of one node or companion, which starts it again after a crash.
//
// The pause before a restart begins at 0.1 s, and doubles with each crash in a row, up to 10 s.
// restart_rules.hpp says which ends are crashes. Commands reach it through supervision.hpp.
//
// Invariants:
//  1. It never signals a process that its pid file names. SIGTERM ends only the supervisor, and
//     never between the start of a process and the write of its pid.
//  2. It starts a process only while the pid file that it has made is still in its place. It ends
//     once that file is deleted or replaced.
//  3. It overwrites that file in place. So it needs no room on the disk, and never makes the file
//     again in a folder that is being deleted.
#pragma once

#include <string>
#include <vector>

namespace paxledger::local_cluster {

// The first argument with which the program `paxledger` becomes a supervisor.
inline constexpr const char* kSuperviseOption = "--supervise";

// `arguments` are PID_FILE SETTINGS_FILE PROGRAM FLAG…; flags_for_restart() explains the second.
// Returns the exit code. Precondition: this process has one thread.
[[nodiscard]] int run_supervisor(const std::vector<std::string>& arguments);

}  // namespace paxledger::local_cluster
