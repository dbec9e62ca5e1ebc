#include "network/net/sockets/tcp_state.hpp"

#include <linux/sockios.h>
#include <linux/tcp.h>  // the C library's tcp_info lacks the newer fields
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace paxledger::net {

std::optional<TcpState> tcp_state(int descriptor) {
  tcp_info info{};
  socklen_t size = sizeof info;
  int unacknowledged = 0;
  if (::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      ::ioctl(descriptor, SIOCOUTQ, &unacknowledged) != 0) {
    return std::nullopt;
  }
  const bool knows_window = size > offsetof(tcp_info, tcpi_snd_wnd);  // since Linux 5.4
  TcpState state;
  state.unacknowledged_bytes = static_cast<std::uint64_t>(unacknowledged);
  state.bytes_acknowledged = info.tcpi_bytes_acked;
  state.bytes_received = info.tcpi_bytes_received;
  state.segments_received = info.tcpi_segs_in;
  state.round_trip = std::chrono::microseconds(info.tcpi_rtt);
  state.silence =
      std::chrono::milliseconds(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
  // Nothing is in flight either if the packets are dropped before they leave this machine.
  const bool is_held_back = info.tcpi_unacked == 0;
  const bool lacks_room = info.tcpi_snd_wnd < (is_held_back ? info.tcpi_snd_mss : 1);
  state.window_closed = unacknowledged > 0 && (knows_window ? lacks_room : is_held_back);
  return state;
}

Duration AckWait::sample(const TcpState& state, Instant now) {
  const bool waits = state.unacknowledged_bytes > 0 && !state.window_closed;
  if (!waits || state.bytes_acknowledged != acknowledged_bytes_) since_.reset();
  acknowledged_bytes_ = state.bytes_acknowledged;
  if (waits && !since_) since_ = now;
  return since_ ? now - *since_ : Duration::zero();
}

bool OutageDetector::is_outage(const TcpState& state, Instant now) {
  if (!heard_ || state.segments_received != segments_) {
    if (heard_) longest_gap_ = std::max(longest_gap_, now - *heard_);
    segments_ = state.segments_received;
    heard_ = now;
  }
  const Duration slack = 2 * state.round_trip;
  // If only large packets are lost, keepalives are answered, and TCP backs off all the same.
  const Duration unacknowledged_for = ack_wait_.sample(state, now);
  bool suspected = false;
  if (state.window_closed) {
    // Window probes replace this side's keepalives, and their interval doubles. The other side's
    // keepalives, if it sends any, keep the gaps short.
    suspected = now - *heard_ > std::max(kSilenceMax, 2 * (longest_gap_ + kInterval)) + slack;
  } else {
    longest_gap_ = {};
    suspected = std::max(state.silence, unacknowledged_for) > kSilenceMax + slack;
  }
  // Twice in a row: after this machine was suspended, its kernel has not asked yet.
  return std::exchange(suspected_, suspected) && suspected;
}

Duration OutageDetector::pause_after(const TcpState& state) {
  const Duration until_suspect = kSilenceMax - state.silence;
  if (state.unacknowledged_bytes > 0 || until_suspect <= kInterval) return kInterval;
  heard_.reset();  // The pause is no gap between segments.
  return until_suspect;
}

}  // namespace paxledger::net
