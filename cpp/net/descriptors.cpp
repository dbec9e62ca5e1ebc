#include "net/descriptors.hpp"

#include <poll.h>
#include <pthread.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <string>
#include <utility>

#include "net/monitor.hpp"

namespace paxledger::net {

namespace {

void refuse_connections(Monitor monitor, int first_refused) {
  ::pthread_setname_np(::pthread_self(), "connections");
  for (;;) {
    while (const auto event = monitor.next()) {
      if (event->kind == ZMQ_EVENT_MONITOR_STOPPED) return;
      // libzmq notices and closes the connection. If that happened already, the descriptor may
      // belong to another connection, which then reconnects.
      if (event->value >= first_refused) ::shutdown(event->value, SHUT_RDWR);
    }
    pollfd events{monitor.descriptor(), POLLIN, 0};
    ::poll(&events, 1, -1);
  }
}

}  // namespace

Result<void> raise_descriptor_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = std::min<rlim_t>(limit.rlim_max, kDescriptorsMax);
  ::setrlimit(RLIMIT_NOFILE, &limit);
  if (descriptor_limit() >= kDescriptorsMin) return {};
  return Error{ErrorCode::configuration,
               "too few open files are allowed: " + std::to_string(descriptor_limit()) +
                   ", expected at least " + std::to_string(kDescriptorsMin) +
                   " (raise it with ulimit -n)"};
}

int descriptor_limit() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<int>(std::min<rlim_t>(limit.rlim_cur, kDescriptorsMax));
}

Result<std::jthread> limit_connections(Context& context, zmq::socket_t& socket, int first_refused) {
  auto monitor = Monitor::open(context, socket, ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_MONITOR_STOPPED);
  if (!monitor) return monitor.error();
  return std::jthread(refuse_connections, std::move(*monitor), first_refused);
}

}  // namespace paxledger::net
