#include "network/net/clients/client_listener.hpp"

#include <utility>

#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"

namespace paxledger::net {

namespace {

// Per connection. Small, since a packet may have 4 MiB and there may be many connections.
constexpr int kRequestPacketsMax = 4;
constexpr int kReplyPacketsMax = 256;

}  // namespace

Result<ClientListener> ClientListener::open(Context& context, const std::string& endpoint,
                                            const std::optional<KeyPair>& keys,
                                            std::shared_ptr<LocalGuard> guard) {
  SocketBounds bounds;
  bounds.messages_received_max = kRequestPacketsMax;
  bounds.messages_to_send_max = kReplyPacketsMax;
  bounds.frame_bytes_max = kFrameBytesMax;
  ASSIGN_OR_RETURN(listener, Listener::open(context, {endpoint, keys, kClientDomain, bounds,
                                                      descriptor_limit() / 2, std::move(guard)}));
  return ClientListener(std::move(listener));
}

Result<std::optional<ClientFrame>> ClientListener::receive() {
  while (true) {
    switch (listener_.read(reader_)) {
      case FrameReader::Got::nothing:
      case FrameReader::Got::failed:
        return std::optional<ClientFrame>();
      case FrameReader::Got::discarding:
        return Error{ErrorCode::bad_request, "dropping a client packet of too many frames"};
      case FrameReader::Got::too_many:
        break;
      case FrameReader::Got::message: {
        if (reader_.count() != 2) break;
        const zmq::message_t& payload = reader_.frame(1);
        ++traffic_.packets_received;
        traffic_.bytes_received += payload.size();
        std::string key = sender_key(payload);
        const ConnectionId connection = connection_of(reader_.frame(0).to_string(), key);
        return std::optional(ClientFrame{connection, to_shared_bytes(payload), std::move(key)});
      }
    }
    drops_in_.count(DropReason::too_many_frames);
    return Error{ErrorCode::bad_request,
                 "client packet dropped, too_many_frames: expected a message of 1 frame"};
  }
}

bool ClientListener::send(ConnectionId connection, std::string packet) {
  const auto found = by_id_.find(connection);
  if (found == by_id_.end()) {
    drops_out_.count(DropReason::not_connected);
    return false;
  }
  if (!accepts(connection)) {
    drops_out_.count(DropReason::queue_full);
    return false;
  }
  const std::size_t bytes = packet.size();
  const Connection& to = found->second;
  switch (listener_.socket().send(to.routing_id, std::move(packet), to.queued)) {
    case Sent::yes:
      ++traffic_.packets_sent;
      traffic_.bytes_sent += bytes;
      return true;
    case Sent::queue_full:
      drops_out_.count(DropReason::queue_full);
      return false;
    case Sent::not_connected:
      drops_out_.count(DropReason::not_connected);
      forget(connection);
      return false;
  }
  return false;
}

bool ClientListener::room_of(ConnectionId connection, std::size_t bytes_max) const {
  const auto found = by_id_.find(connection);
  if (found == by_id_.end()) return false;
  const std::size_t bytes = found->second.queued->bytes();
  if (queued_->bytes() >= kAllReplyBytesMax) return bytes == 0;
  return bytes < bytes_max;
}

ConnectionId ClientListener::connection_of(std::string routing_id, const std::string& key) {
  if (const auto found = by_routing_id_.find(routing_id); found != by_routing_id_.end()) {
    const Connection& known = by_id_.at(found->second);
    if (known.key == key) {
      by_use_.splice(by_use_.end(), by_use_, known.use);
      return found->second;
    }
    forget(found->second);  // another user took the id of a closed connection
  }
  if (by_id_.size() >= kConnectionsMax) forget(by_use_.front());
  last_ = last_.next();
  by_use_.push_back(last_);
  by_routing_id_.emplace(routing_id, last_);
  by_id_.emplace(last_, Connection{std::move(routing_id), key, std::prev(by_use_.end()),
                                   std::make_shared<QueuedBytes>(queued_)});
  return last_;
}

void ClientListener::forget(ConnectionId connection) {
  const auto found = by_id_.find(connection);
  if (found == by_id_.end()) return;
  by_use_.erase(found->second.use);
  by_routing_id_.erase(found->second.routing_id);
  by_id_.erase(found);
}

}  // namespace paxledger::net
