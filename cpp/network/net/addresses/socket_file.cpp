#include "network/net/addresses/socket_file.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <string>

#include "base/os/descriptor.hpp"

namespace paxledger::net {
namespace {

// Reaches the folder through a descriptor, whose path in /proc is short.
bool call_with_file(int (*call)(int, const sockaddr*, socklen_t), int socket,
                    const std::filesystem::path& file) {
  const os::Descriptor folder(::open(file.parent_path().c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!folder.is_open()) return false;
  const std::string path =
      "/proc/self/fd/" + std::to_string(folder.get()) + "/" + file.filename().string();
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.size() >= sizeof address.sun_path) {
    errno = ENAMETOOLONG;
    return false;
  }
  path.copy(address.sun_path, path.size());
  return call(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

}  // namespace

bool bind_to_file(int socket, const std::filesystem::path& file) {
  return call_with_file(::bind, socket, file);
}

bool connect_to_file(int socket, const std::filesystem::path& file) {
  return call_with_file(::connect, socket, file);
}

}  // namespace paxledger::net
