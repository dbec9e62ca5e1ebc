#include "network/net/polling/wakeup.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {

Result<Wakeup> Wakeup::create() {
  os::Descriptor fd(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!fd.is_open()) return descriptor_error("cannot create an eventfd", errno);
  return Wakeup(std::move(fd));
}

void Wakeup::wake() const {
  const std::uint64_t one = 1;
  ssize_t written = 0;
  do {
    written = ::write(fd_.get(), &one, sizeof one);
  } while (written < 0 && errno == EINTR);
  // EAGAIN means that the counter is full: the reader has been woken often enough.
  invariant(written == sizeof one || errno == EAGAIN, "an eventfd can be written to");
}

void Wakeup::clear() const {
  std::uint64_t count = 0;
  ssize_t taken = 0;
  do {
    taken = ::read(fd_.get(), &count, sizeof count);
  } while (taken < 0 && errno == EINTR);
  invariant(taken == sizeof count || errno == EAGAIN, "an eventfd can be read from");
}

}  // namespace paxledger::net
