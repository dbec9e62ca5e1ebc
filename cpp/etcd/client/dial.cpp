#include "etcd/client/dial.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

namespace paxledger::etcd {
namespace {

constexpr int kDelayMilliseconds = 200;  // before the next address is tried

// The connections under way, in the order of their addresses. A failed one has no descriptor.
class Attempts {
 public:
  // Returns false if the attempt has failed at once.
  bool begin(const net::Address& address) {
    const auto target = net::SocketAddress::of(address);
    invariant(target.has_value(), "a name was resolved");
    sockets_.emplace_back(
        ::socket(target->storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int descriptor = sockets_.back().get();
    attempts_.push_back({descriptor, POLLOUT, 0});
    const int on = 1;
    if (descriptor >= 0) {
      ::setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      if (::connect(descriptor, target->raw(), target->length) == 0 || errno == EINPROGRESS)
        return true;
    }
    give_up(begun() - 1, errno);
    return false;
  }

  // Waits until an attempt ends, or for the delay. Returns the number of one that has succeeded.
  std::optional<std::size_t> wait() {
    if (::poll(attempts_.data(), attempts_.size(), kDelayMilliseconds) <= 0) return {};
    for (std::size_t i = 0; i < attempts_.size(); ++i) {
      if (attempts_[i].revents == 0) continue;
      int error = EIO;
      socklen_t size = sizeof error;
      ::getsockopt(attempts_[i].fd, SOL_SOCKET, SO_ERROR, &error, &size);
      if (error == 0) return i;
      give_up(i, error);
    }
    return {};
  }

  os::Descriptor take(std::size_t number) { return std::move(sockets_[number]); }
  [[nodiscard]] std::size_t begun() const { return attempts_.size(); }
  [[nodiscard]] bool is_any_open() const {
    return std::ranges::any_of(attempts_, [](const pollfd& attempt) { return attempt.fd >= 0; });
  }
  [[nodiscard]] int last_error() const { return is_any_open() ? ETIMEDOUT : last_error_; }

 private:
  void give_up(std::size_t number, int error) {
    sockets_[number].reset();
    attempts_[number].fd = -1;
    last_error_ = error;
  }

  std::vector<os::Descriptor> sockets_;
  std::vector<pollfd> attempts_;  // one for each socket
  int last_error_ = ETIMEDOUT;
};

}  // namespace

Result<os::Descriptor> dial(std::vector<net::Address>& addresses, Deadline deadline,
                            const std::stop_token& stop) {
  invariant(!addresses.empty(), "a name has an address");
  Attempts attempts;
  do {
    if (stop.stop_requested()) return Error{ErrorCode::shutting_down, "it was interrupted"};
    if (attempts.begun() < addresses.size()) {
      if (!attempts.begin(addresses[attempts.begun()])) continue;
    } else if (!attempts.is_any_open()) {
      break;
    }
    if (const auto accepted = attempts.wait()) {
      std::ranges::rotate(addresses,
                          addresses.begin() + static_cast<std::ptrdiff_t>(*accepted + 1));
      return attempts.take(*accepted);
    }
  } while (std::chrono::steady_clock::now() < deadline);
  addresses.clear();
  return unreachable(std::strerror(attempts.last_error()));
}

}  // namespace paxledger::etcd
