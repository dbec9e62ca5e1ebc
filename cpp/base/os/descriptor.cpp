#include "base/os/descriptor.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <tuple>

namespace paxledger::os {
namespace {

// Whether a failed read() or write() can be repeated. A parent may have made a pipe non-blocking.
bool can_repeat(int descriptor, std::int16_t event) {
  if (errno != EAGAIN) return errno == EINTR;
  pollfd wanted{.fd = descriptor, .events = event};
  return ::poll(&wanted, 1, -1) >= 0 || errno == EINTR;
}

}  // namespace

void Descriptor::reset() {
  if (!is_open()) return;
  const int earlier_error = errno;
  std::ignore = close();
  errno = earlier_error;
}

// Linux frees the number even after EINTR, so a second call could close another thread's file.
bool Descriptor::close() {
  return ::close(release()) == 0;
}

std::optional<std::size_t> read_some(int descriptor, std::span<char> buffer) {
  for (;;) {
    const ssize_t got = ::read(descriptor, buffer.data(), buffer.size());
    if (got >= 0) return static_cast<std::size_t>(got);
    if (!can_repeat(descriptor, POLLIN)) return std::nullopt;
  }
}

bool read_fully_at(int descriptor, std::uint64_t offset, std::span<char> buffer) {
  for (std::size_t filled = 0; filled < buffer.size();) {
    const ssize_t got = ::pread(descriptor, buffer.data() + filled, buffer.size() - filled,
                                static_cast<off_t>(offset + filled));
    if (got == 0) errno = ENODATA;
    if (got <= 0 && errno != EINTR) return false;
    if (got > 0) filled += static_cast<std::size_t>(got);
  }
  return true;
}

bool write_fully(int descriptor, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0 && !can_repeat(descriptor, POLLOUT)) return false;
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

}  // namespace paxledger::os
