#include "network/net/peers/inflow.hpp"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <chrono>

namespace paxledger::net {

namespace {

// The kernel counts time in ticks of up to 10 ms.
constexpr Duration kKernelTick = std::chrono::milliseconds(10);
// A packet that has not grown for this time is stuck.
constexpr Duration kGapMax = std::chrono::seconds(1);

// 0 if this is no socket.
std::uint64_t cookie_of(int connection) {
  std::uint64_t cookie = 0;
  socklen_t size = sizeof cookie;
  return ::getsockopt(connection, SOL_SOCKET, SO_COOKIE, &cookie, &size) == 0 ? cookie : 0;
}

}  // namespace

Inflow::Inflow(int connection, Instant now)
    : connection_(connection), cookie_(cookie_of(connection)), packet_at_(now) {}

bool Inflow::is_receiving(Instant now) const {
  if (now - packet_at_ <= kKernelTick) return false;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(connection_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return false;
  const Instant data_at = now - std::chrono::milliseconds(info.tcpi_last_data_recv);
  if (now - data_at > kGapMax) return false;
  return data_at > packet_at_ + kKernelTick && cookie_of(connection_) == cookie_;
}

}  // namespace paxledger::net
