// Asks the kernel about the other end of a connection. Nothing here blocks.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

namespace paxledger::zeromq {

// The bytes that were written to a connection, and that the peer's process has not read.
struct UnreadBytes {
  std::uint64_t count = 0;  // It may be too high.
  bool is_local = false;    // If not, the count lacks what waits in the peer's kernel.
};

// Returns nothing once the peer has hung up, because the kernel then discards those bytes.
[[nodiscard]] std::optional<UnreadBytes> unread_bytes_of(int connection);

// Returns the IP address of the peer, or an empty text for ipc.
[[nodiscard]] std::string host_of_peer(int connection);

// Returns the process that has the other end. For TCP, that needs a search through /proc, which
// gives up after some milliseconds, and finds only processes that this one may inspect.
[[nodiscard]] std::optional<pid_t> process_of_peer(int connection);
[[nodiscard]] bool is_peer_in_process(int connection, pid_t process);

}  // namespace paxledger::zeromq
