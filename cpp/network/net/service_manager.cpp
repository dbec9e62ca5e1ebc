#include "network/net/service_manager.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>

#include "base/os/descriptor.hpp"

namespace paxledger::net {
namespace {

std::string_view notify_socket_name() {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  return name == nullptr ? "" : name;
}

void notify_service_manager(std::string_view message) {
  const std::string_view name = notify_socket_name();
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (name.empty() || name.size() >= sizeof address.sun_path) return;
  name.copy(address.sun_path, name.size());
  if (name.front() == '@') address.sun_path[0] = '\0';  // a name in the abstract namespace

  const os::Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return;
  // While a machine boots, the queue of systemd can be full for a moment.
  const timeval timeout{.tv_sec = 10, .tv_usec = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  ::sendto(socket.get(), message.data(), message.size(), MSG_NOSIGNAL,
           reinterpret_cast<const sockaddr*>(&address), size);
}

}  // namespace

bool has_service_manager() {
  return !notify_socket_name().empty();
}

void notify_started() {
  notify_service_manager("READY=1");
}

void extend_start_timeout(std::chrono::microseconds time) {
  notify_service_manager("EXTEND_TIMEOUT_USEC=" + std::to_string(time.count()));
}

}  // namespace paxledger::net
