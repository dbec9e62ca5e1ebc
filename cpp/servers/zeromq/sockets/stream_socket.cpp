#include "servers/zeromq/sockets/stream_socket.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>

namespace paxledger::zeromq {
namespace {

constexpr auto kSilentAfter = std::chrono::seconds(45);
constexpr int kProbeAfterSeconds = 20;
constexpr int kProbeEverySeconds = 5;
constexpr int kKeepThroughOutageMs = 20 * 24 * 3600 * 1000;  // near the most that the kernel takes
// The kernel would take 4 MiB for each stalled reader. Hundreds of them would use up the memory
// that it allows TCP, and so stall every connection of the machine.
constexpr int kUnsentBytesMax = 128 << 10;
constexpr int kRetransmitTimeoutMaxOption = 44;  // TCP_RTO_MAX_MS, which older headers lack

// If nothing listens at a local port, the system may choose that very port as the source.
bool is_connected_to_itself(const os::Descriptor& socket, const net::SocketAddress& target) {
  net::SocketAddress own{.length = sizeof(sockaddr_storage)};
  return target.storage.ss_family != AF_UNIX &&
         ::getsockname(socket.get(), own.raw(), &own.length) == 0 &&
         own.address() == target.address();
}

}  // namespace

net::SocketAddress ipc_address(const std::string& path) {
  sockaddr_un local{.sun_family = AF_UNIX};
  invariant(!path.empty() && path.size() < sizeof(local.sun_path), "the path of a socket fits");
  path.copy(local.sun_path, path.size());
  if (path.front() == '@') local.sun_path[0] = '\0';
  net::SocketAddress address{
      .length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size())};
  std::memcpy(&address.storage, &local, sizeof(local));
  return address;
}

os::Descriptor open_socket_for(const net::SocketAddress& address) {
  return os::Descriptor(
      ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

os::Descriptor begin_connect(const net::SocketAddress& address) {
  os::Descriptor socket = open_socket_for(address);
  if (!socket.is_open()) return socket;
  if (::connect(socket.get(), address.raw(), address.length) != 0 && errno != EINPROGRESS)
    return {};
  if (!is_connected_to_itself(socket, address)) return socket;
  reset_at_close(socket);  // TIME_WAIT would block the program's bind.
  return {};
}

void set_option(const os::Descriptor& socket, int level, int name, int value) {
  ::setsockopt(socket.get(), level, name, &value, sizeof(value));
}

void hold_output_for_fin(const os::Descriptor& socket) {
  set_option(socket, IPPROTO_TCP, TCP_CORK, 1);
}

void reset_at_close(const os::Descriptor& socket) {
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

// An ipc socket refuses the options of TCP, which does no harm.
void tune_connection(const os::Descriptor& socket) {
  set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kUnsentBytesMax);
  set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, kProbeAfterSeconds);
  set_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, kProbeEverySeconds);
  // It replaces the limits on the number of keepalives and of retransmissions.
  set_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, kKeepThroughOutageMs);
}

void probe_often(const os::Descriptor& socket) {
  set_option(socket, IPPROTO_TCP, kRetransmitTimeoutMaxOption, kProbeEverySeconds * 1000);
}

std::optional<net::SocketAddress> peer_address_of(const os::Descriptor& socket) {
  net::SocketAddress peer{.length = sizeof(sockaddr_storage)};
  if (::getpeername(socket.get(), peer.raw(), &peer.length) != 0) return std::nullopt;
  return peer;
}

bool is_reset(int number) {
  return number == ECONNRESET || number == EPIPE;
}

LinkState link_state_of(int socket) {
  tcp_info info{};
  socklen_t length = sizeof(info);
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &length) != 0) return LinkState::answers;
  if (info.tcpi_state == TCP_CLOSE) return LinkState::ended;
  const std::chrono::milliseconds silence(
      std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
  if (silence < kSilentAfter) return LinkState::answers;
  const bool has_missed_two = std::max(info.tcpi_probes, info.tcpi_retransmits) >= 2;
  return has_missed_two ? LinkState::silent : LinkState::unasked;
}

}  // namespace paxledger::zeromq
