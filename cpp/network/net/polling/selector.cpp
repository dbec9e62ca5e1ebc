#include "network/net/polling/selector.hpp"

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
  os::Descriptor epoll(::epoll_create1(EPOLL_CLOEXEC));
  if (!epoll.is_open()) return selector_error();
  return Selector(std::move(epoll));
}

Result<void> Selector::add(int descriptor, Tag tag, Events wanted) const {
  epoll_event event{.events = wanted, .data = {.u64 = tag}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, descriptor, &event) != 0) return selector_error();
  return {};
}

void Selector::remove(int descriptor) const {
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, descriptor, nullptr);
}

void Selector::change(int descriptor, Tag tag, Events wanted) const {
  epoll_event event{.events = wanted, .data = {.u64 = tag}};
  const int failure = ::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, descriptor, &event);
  invariant(failure == 0, "only a descriptor of the set is changed");
}

const std::vector<Selector::Ready>& Selector::wait(std::optional<Duration> timeout) {
  constexpr int kEventsMax = 256;
  std::array<epoll_event, kEventsMax> events;
  const int count = ::epoll_wait(epoll_.get(), events.data(), kEventsMax, epoll_timeout(timeout));
  invariant(count >= 0 || errno == EINTR, "waiting fails only when it is interrupted");
  ready_.resize(static_cast<std::size_t>(std::max(count, 0)));
  for (std::size_t i = 0; i < ready_.size(); ++i)
    ready_[i] = {events[i].data.u64, events[i].events};
  return ready_;
}

}  // namespace paxledger::net
