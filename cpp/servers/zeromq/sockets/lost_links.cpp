#include "servers/zeromq/sockets/lost_links.hpp"

#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "network/net/polling/descriptors.hpp"
#include "servers/zeromq/sockets/stream_socket.hpp"

namespace paxledger::zeromq {
namespace {

constexpr Duration kLostLinkTick = std::chrono::seconds(1);
constexpr std::size_t kKnocksInTickMax = 32;
// The pause between two knocks grows to this share of the outage.
constexpr Duration kKnockPauseMin = std::chrono::seconds(3);
constexpr int kOutagePerKnockPause = 100;
// The reset for a peer that has answered may be lost too, so knocks follow it for this time.
constexpr Duration kKnockTimeAfterAnswer = std::chrono::seconds(30);

int take_socket_error(const os::Descriptor& socket) {
  int error = 0;
  socklen_t length = sizeof(error);
  ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &length);
  return error;
}

os::Descriptor begin_knock(const LinkEnds& ends) {
  os::Descriptor socket = open_socket_for(ends.own);
  // The listener has this port too.
  set_option(socket, SOL_SOCKET, SO_REUSEADDR, 1);
  set_option(socket, SOL_SOCKET, SO_REUSEPORT, 1);
  if (ends.own.storage.ss_family == AF_INET6) set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
  reset_at_close(socket);
  if (::bind(socket.get(), ends.own.raw(), ends.own.length) != 0) return {};
  const bool has_begun =
      ::connect(socket.get(), ends.peer.raw(), ends.peer.length) == 0 || errno == EINPROGRESS;
  return has_begun ? std::move(socket) : os::Descriptor();
}

}  // namespace

// Connections may have half of the descriptors.
std::size_t LostLinks::descriptors_max() {
  return static_cast<std::size_t>(net::descriptor_limit()) / 8;
}

void LostLinks::add(os::Descriptor socket, const LinkEnds& ends) {
  if (links_.size() == kLinksMax) {
    if (links_.front().kept.is_open()) --kept_count_;
    reset_at_close(links_.front().kept);
    links_.pop_front();
  }
  Link& link = links_.emplace_back(Link{.ends = ends, .lost_at = loop_.now()});
  if (kept_count_ < descriptors_max()) {
    link.kept = std::move(socket);
    ++kept_count_;
  } else {
    reset_at_close(socket);
  }
  if (!timer_.is_pending()) timer_ = loop_.after(kLostLinkTick, [this] { tick(); });
}

void LostLinks::tick() {
  for (Link& link : links_) {
    if (link.kept.is_open()) check_kept(link);
    if (link.knock.is_open()) check_knock(link);
  }
  std::erase_if(links_, [this](const Link& link) { return link.forget_at <= loop_.now(); });
  knock_in_turn();
  if (!links_.empty()) timer_ = loop_.after(kLostLinkTick, [this] { tick(); });
}

void LostLinks::check_kept(Link& link) {
  const LinkState state = link_state_of(link.kept.get());
  if (state != LinkState::answers && state != LinkState::ended) return;
  if (state == LinkState::answers) link.forget_at = loop_.now() + kKnockTimeAfterAnswer;
  if (is_reset(take_socket_error(link.kept))) link.forget_at = loop_.now();
  reset_at_close(link.kept);
  link.kept = {};
  --kept_count_;
}

// A peer that refuses the knock, or accepts it, no longer has the old connection.
void LostLinks::check_knock(Link& link) {
  if (take_socket_error(link.knock) == ECONNREFUSED || peer_address_of(link.knock))
    link.forget_at = loop_.now();
  link.knock = {};
}

void LostLinks::knock_in_turn() {
  const Instant now = loop_.now();
  std::vector<Link*> due;
  for (Link& link : links_) {
    if (!link.kept.is_open() && link.knock_at <= now) due.push_back(&link);
  }
  std::ranges::sort(due, {}, &Link::knock_at);
  due.resize(std::min(due.size(), kKnocksInTickMax));
  for (Link* const link : due) {
    link->knock = begin_knock(link->ends);
    link->knock_at = now + std::max(kKnockPauseMin, (now - link->lost_at) / kOutagePerKnockPause);
  }
}

}  // namespace paxledger::zeromq
