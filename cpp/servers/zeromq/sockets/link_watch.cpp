#include "servers/zeromq/sockets/link_watch.hpp"

#include "servers/zeromq/sockets/stream_socket.hpp"

namespace paxledger::zeromq {

LinkWatch::LinkWatch(LostLinks& lost_links, const config::ZeromqEntry& entry)
    : lost_links_(entry.connects ? nullptr : &lost_links),
      has_subscriber_(!entry.subscriber.empty()),
      serves_workers_(entry.serves_workers) {}

bool LinkWatch::keeps_others_waiting(zmtp::SocketType type) const {
  using enum zmtp::SocketType;
  if (type == sub || type == xsub) return has_subscriber_;
  if (type == dealer) return serves_workers_;
  return type == pull || type == rep || type == router;
}

void LinkWatch::begin(const os::Descriptor& socket, zmtp::SocketType type) {
  const std::optional<net::SocketAddress> peer = peer_address_of(socket);
  if (!peer || peer->storage.ss_family == AF_UNIX) return;
  LinkEnds ends{.own = {.length = sizeof(sockaddr_storage)}, .peer = *peer};
  if (::getsockname(socket.get(), ends.own.raw(), &ends.own.length) != 0) return;
  ends_ = ends;
  is_exclusive_ = keeps_others_waiting(type);
  if (is_exclusive_) probe_often(socket);
}

bool LinkWatch::must_give_up(const os::Descriptor& socket, bool is_ending, Instant now) {
  if (!ends_ || now < look_at_) return false;
  look_at_ = now + std::chrono::seconds(1);
  const LinkState state = link_state_of(socket.get());
  if (state == LinkState::answers) ticket_.reset();
  if (state != LinkState::silent) return false;
  if (is_exclusive_ || is_ending) return true;
  if (lost_links_ == nullptr) return false;
  if (!ticket_) ticket_ = lost_links_->draw_ticket();
  return lost_links_->has_expired(*ticket_);
}

void LinkWatch::note_error(int number) {
  if (ends_ && !is_reset(number)) has_timed_out_ = true;
}

void LinkWatch::give_up(os::Descriptor socket) {
  if (lost_links_ != nullptr && ends_) return lost_links_->add(std::move(socket), *ends_);
  reset_at_close(socket);
}

}  // namespace paxledger::zeromq
