#include "servers/zeromq/sockets/heartbeats.hpp"

#include <sys/socket.h>

#include <array>
#include <cstring>
#include <utility>

#include "network/net/sockets/socket_owner.hpp"
#include "network/net/sockets/tcp_state.hpp"

namespace paxledger::zeromq {
namespace {

// Any bytes satisfy a heartbeat, so further PINGs need no answer.
constexpr std::size_t kOwedPongBytesMax = 4096;
constexpr std::size_t kPingSearchBytes = std::size_t{256} << 10;
constexpr Duration kUnansweredTimeMax = std::chrono::milliseconds(300);
constexpr Duration kLongPause = std::chrono::seconds(1);
constexpr Duration kDrainedAfter = std::chrono::milliseconds(100);

// Searches for the bytes with which a PING of libzmq begins. A message that has the same ones only
// causes needless PONGs. With CURVE, that is each frame of 7 bytes.
bool is_ping_unread(int socket, bool is_encrypted) {
  const std::string_view start =
      is_encrypted ? std::string_view("\0\x28\7MESSAGE", 10) : std::string_view("\4\7\4PING");
  std::array<char, kPingSearchBytes> unread;
  const ssize_t count =
      ::recvfrom(socket, unread.data(), unread.size(), MSG_PEEK, nullptr, nullptr);
  return count > 0 && ::memmem(unread.data(), static_cast<std::size_t>(count), start.data(),
                               start.size()) != nullptr;
}

}  // namespace

void Heartbeats::on_ping(std::string_view context, Duration time_to_live) {
  has_pinged_ = true;
  time_to_live_ = time_to_live;
  if (pongs_.size() < kOwedPongBytesMax) zmtp::append_pong(pongs_, context);
}

void Heartbeats::keep_alive(int socket, const Session& session, Instant now) {
  if (pongs_.empty() && may_wait_for_pong(socket, session, now)) zmtp::append_pong(pongs_, {});
}

bool Heartbeats::may_wait_for_pong(int socket, const Session& session, Instant now) {
  if (has_pinged_ || has_unread_ping_) return true;
  if (!session.decoder().peer().has_commands) return false;
  const std::optional<net::TcpState> tcp = net::tcp_state(socket);
  if (!tcp) return true;  // With ipc, all that the peer has written is already here.

  if (std::exchange(searched_bytes_, tcp->bytes_received) != tcp->bytes_received)
    has_unread_ping_ = is_ping_unread(socket, session.is_encrypted());
  if (has_unread_ping_) return true;
  const std::optional<net::TcpSocketFacts> peer = net::tcp_socket_of_peer(socket);
  return peer && has_written_more(tcp->bytes_received + peer->unsent_bytes, now);
}

// A PONG also resets a socket that is closed before it has read it. A program is likeliest to close
// just after it has written, so the PONG waits a little for the writing to end.
bool Heartbeats::has_written_more(std::uint64_t written_bytes, Instant now) {
  const bool is_writing = std::exchange(written_bytes_, written_bytes) != written_bytes;
  if (written_bytes == answered_bytes_) return false;
  unanswered_since_ = std::min(unanswered_since_, now);
  if (is_writing && now - unanswered_since_ < kUnansweredTimeMax) return false;
  answered_bytes_ = written_bytes;
  unanswered_since_ = Instant::never();
  return true;
}

// A peer that got no PONG for long may have hung up, and its old PINGs are read now. They are
// answered only when its kernel has had the time to send the rest.
void Heartbeats::on_resume(Duration pause, Instant now) {
  unanswered_since_ = Instant::never();
  if (pause >= kLongPause && now - ponged_at_ >= kLongPause) hold_pongs_until_ = now + kLongPause;
}

std::string Heartbeats::take_pongs(int socket, Instant read_at, Instant now) {
  const std::optional<net::TcpSocketFacts> peer = net::open_or_closed_tcp_socket_of_peer(socket);
  if (peer && peer->is_closed()) pongs_.clear();
  if (!peer && now < hold_pongs_until_ && now - read_at < kDrainedAfter) return {};
  ponged_at_ = now;
  return std::exchange(pongs_, {});
}

}  // namespace paxledger::zeromq
