#include "network/net/polling/selector.hpp"

#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>

#include "base/invariant.hpp"
#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {
namespace {

Error selector_error() {
  return descriptor_error("cannot wait for connections", errno);
}

int epoll_timeout(std::optional<Duration> timeout) {
  if (!timeout) return -1;
  const std::int64_t milliseconds = std::chrono::ceil<std::chrono::milliseconds>(*timeout).count();
  return static_cast<int>(std::clamp<std::int64_t>(milliseconds, 0, INT_MAX));
}

}  // namespace

Result<Selector> Selector::create() {
  const int epoll = ::epoll_create1(EPOLL_CLOEXEC);
  if (epoll < 0) return selector_error();
  return Selector(epoll);
}

Selector::~Selector() {
  if (epoll_ >= 0) ::close(epoll_);
}

Result<void> Selector::add(int descriptor, Tag tag) const {
  epoll_event event{.events = EPOLLIN, .data = {.u64 = tag}};
  if (::epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) != 0) return selector_error();
  return {};
}

void Selector::remove(int descriptor) const {
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr);
}

void Selector::set_muted(int descriptor, Tag tag, bool is_muted) const {
  epoll_event event{.events = is_muted ? 0 : std::uint32_t{EPOLLIN}, .data = {.u64 = tag}};
  const int failure = ::epoll_ctl(epoll_, EPOLL_CTL_MOD, descriptor, &event);
  invariant(failure == 0, "only a descriptor of the set is muted");
}

const std::vector<Selector::Tag>& Selector::wait(std::optional<Duration> timeout) {
  constexpr int kEventsMax = 256;
  std::array<epoll_event, kEventsMax> events;
  const int count = ::epoll_wait(epoll_, events.data(), kEventsMax, epoll_timeout(timeout));
  invariant(count >= 0 || errno == EINTR, "waiting fails only when it is interrupted");
  readable_.resize(static_cast<std::size_t>(std::max(count, 0)));
  for (std::size_t i = 0; i < readable_.size(); ++i) readable_[i] = events[i].data.u64;
  return readable_;
}

}  // namespace paxledger::net
