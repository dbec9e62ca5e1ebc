// The files and sockets that the processes of this machine have open, as /proc shows them.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <vector>

namespace paxledger::os {

[[nodiscard]] std::vector<pid_t> process_ids();

// Returns their present paths; a socket is named like "socket:[1362]". The result is empty for a
// process of another user.
[[nodiscard]] std::set<std::filesystem::path> open_files(pid_t pid);

// Returns the sockets that listen on a TCP port in the network namespace of a process, named as in
// open_files(). If `host` is an IP address, those that listen only at another one are left out.
[[nodiscard]] std::vector<std::string> listening_sockets(pid_t pid, std::uint16_t port,
                                                         const std::string& host = {});

// Whether a process holds an exclusive flock() on the file. Unlike a pid, that can be seen from
// another container. The test takes a shared lock for a moment.
[[nodiscard]] bool is_locked_for_writing(const std::filesystem::path& file);

}  // namespace paxledger::os
