#include "servers/zeromq/sockets/peer_socket.hpp"

#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <filesystem>
#include <functional>
#include <vector>

#include "network/net/addresses/address.hpp"
#include "network/net/sockets/socket_owner.hpp"

namespace paxledger::zeromq {
namespace {

using SearchClock = std::chrono::steady_clock;

constexpr auto kProcessSearchTimeMax = std::chrono::milliseconds(20);

bool is_ipc_connection(int connection) {
  int family = 0;
  socklen_t length = sizeof(family);
  ::getsockopt(connection, SOL_SOCKET, SO_DOMAIN, &family, &length);
  return family == AF_UNIX;
}

bool has_peer_hung_up(int connection) {
  pollfd state{.fd = connection, .events = POLLRDHUP};
  return ::poll(&state, 1, 0) != 0;
}

std::optional<pid_t> process_of_ipc_peer(int connection) {
  ucred peer{};
  socklen_t length = sizeof(peer);
  ::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &length);
  return peer.pid > 0 ? std::optional(peer.pid) : std::nullopt;
}

// Calls `is_wanted` for the files of a folder until it returns true, or the time is over.
bool has_file(const std::filesystem::path& folder, SearchClock::time_point deadline,
              const std::function<bool(const std::filesystem::path&)>& is_wanted) {
  std::error_code error;
  for (std::filesystem::directory_iterator each(folder, error), end;
       !error && each != end && SearchClock::now() < deadline; each.increment(error)) {
    if (is_wanted(each->path())) return true;
  }
  return false;
}

bool has_socket(pid_t process, std::uint64_t inode, SearchClock::time_point deadline) {
  const std::string name = "socket:[" + std::to_string(inode) + "]";
  const auto is_the_socket = [&](const std::filesystem::path& link) {
    std::error_code ignored;
    return std::filesystem::read_symlink(link, ignored).native() == name;
  };
  return has_file("/proc/" + std::to_string(process) + "/fd", deadline, is_the_socket);
}

// A reader is probably among the youngest processes.
std::vector<pid_t> processes_from_youngest(SearchClock::time_point deadline) {
  std::vector<pid_t> processes;
  has_file("/proc", deadline, [&](const std::filesystem::path& folder) {
    const std::string name = folder.filename();
    pid_t process = 0;
    std::from_chars(name.data(), name.data() + name.size(), process);
    if (process > 0) processes.push_back(process);
    return false;
  });
  std::ranges::sort(processes, std::greater());
  return processes;
}

}  // namespace

// Bytes move from the first queue to the second, so in this order none is left out. For ipc, the
// first queue has them until they are read.
std::optional<UnreadBytes> unread_bytes_of(int connection) {
  int unsent = 0;
  if (::ioctl(connection, SIOCOUTQ, &unsent) != 0) return std::nullopt;
  UnreadBytes unread{static_cast<std::uint64_t>(unsent), is_ipc_connection(connection)};
  if (const auto peer = unread.is_local ? std::nullopt : net::tcp_socket_of_peer(connection)) {
    unread = {unread.count + peer->unread_bytes, true};
  }
  return has_peer_hung_up(connection) ? std::nullopt : std::optional(unread);
}

std::string host_of_peer(int connection) {
  net::SocketAddress peer{.length = sizeof(sockaddr_storage)};
  if (::getpeername(connection, peer.raw(), &peer.length) != 0) return {};
  return peer.storage.ss_family == AF_UNIX ? std::string() : peer.address().host;
}

std::optional<pid_t> process_of_peer(int connection) {
  if (is_ipc_connection(connection)) return process_of_ipc_peer(connection);
  const auto peer = net::tcp_socket_of_peer(connection);
  if (!peer) return std::nullopt;
  const auto deadline = SearchClock::now() + kProcessSearchTimeMax;
  for (const pid_t process : processes_from_youngest(deadline)) {
    if (SearchClock::now() >= deadline) break;
    if (has_socket(process, peer->inode, deadline)) return process;
  }
  return std::nullopt;
}

bool is_peer_in_process(int connection, pid_t process) {
  if (is_ipc_connection(connection)) return process_of_ipc_peer(connection) == process;
  const auto peer = net::tcp_socket_of_peer(connection);
  return peer && has_socket(process, peer->inode, SearchClock::now() + kProcessSearchTimeMax);
}

}  // namespace paxledger::zeromq
