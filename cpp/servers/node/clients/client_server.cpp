#include "servers/node/clients/client_server.hpp"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "base/invariant.hpp"
#include "base/logging/log.hpp"

namespace paxledger::node {
namespace {

ErrorCode outcome_of(const wire::ClientReply& reply) {
  const auto* value = std::get_if<wire::ValueReply>(&reply);
  return value == nullptr ? ErrorCode::ok : value->code;
}

net::DropReason reason_of(wire::Defect defect) {
  switch (defect) {
    case wire::Defect::other_version:
      return net::DropReason::other_version;
    case wire::Defect::other_cluster:
      return net::DropReason::other_cluster;
    case wire::Defect::none:
    case wire::Defect::malformed:
      break;
  }
  return net::DropReason::malformed;
}

// A client of the old cluster would read a part of the data, and the rest would replace its writes.
void refuse_during_restore(wire::RequestPacket& packet) {
  if (packet.names_cluster) return;
  for (const wire::ClientRequest& request : std::exchange(packet.requests, {})) {
    packet.refusals.push_back({.id = wire::id_of(request),
                               .code = ErrorCode::repairing,
                               .message = "the cluster is being restored"});
  }
}

}  // namespace

Result<ClientServer> ClientServer::open(net::Context& context,
                                        const config::Configuration& configuration, NodeId self,
                                        const std::optional<net::KeyPair>& keys,
                                        std::shared_ptr<net::LocalGuard> guard,
                                        Counters& counters) {
  auto listener = net::ClientListener::open(context, configuration.listening(self).client.tcp(),
                                            keys, std::move(guard));
  if (!listener.ok()) return listener.error();
  return ClientServer(std::move(*listener), configuration, self, counters);
}

void ClientServer::log_bad_request(const Error& error, Instant now) {
  if (const auto held_back = pacer_.allow(now)) {
    logging::warn("dropped a client message: {} ({} more since the last line)", error.message,
                  *held_back);
  }
}

void ClientServer::drain(std::size_t packets_max, std::size_t requests_max, std::size_t bytes_max,
                         Instant now, const Handler& handler) {
  std::size_t requests = 0;
  const std::uint64_t bytes_end = listener_.traffic().bytes_received + bytes_max;
  for (std::size_t taken = 0; taken < packets_max; ++taken) {
    if (listener_.traffic().bytes_received >= bytes_end || requests >= requests_max) return;
    auto frame = listener_.receive();
    if (!frame.ok()) {
      log_bad_request(frame.error(), now);
      continue;
    }
    if (!frame->has_value()) return;
    const net::ConnectionId connection = (*frame)->connection;
    auto packet = wire::decode_requests((*frame)->payload, cluster_);
    if (!packet.ok()) {
      listener_.count_bad(net::DropReason::malformed);
      log_bad_request(packet.error(), now);
      continue;
    }
    if (packet->defect != wire::Defect::none) {
      listener_.count_bad(reason_of(packet->defect));
      log_bad_request(Error{ErrorCode::bad_request, packet->refusals.empty()
                                                        ? std::string("malformed request")
                                                        : packet->refusals.front().message},
                      now);
    }
    if (packet->defect == wire::Defect::other_cluster) {
      // The packet carries only the cluster's id, so the reply says the name.
      for (wire::ValueReply& refusal : packet->refusals) {
        refusal.message = "wrong cluster: this node belongs to \"" + cluster_name_ + "\"";
      }
    }
    if (is_incomplete_) refuse_during_restore(*packet);
    requests += packet->refusals.size() + packet->requests.size();
    for (wire::ValueReply& refusal : packet->refusals) reply(connection, std::move(refusal));
    for (wire::ClientRequest& request : packet->requests) {
      handler(connection, (*frame)->key, std::move(request));
    }
  }
}

void ClientServer::reply(net::ConnectionId connection, wire::ClientReply reply) {
  ++counters_->replies[std::string(to_string(outcome_of(reply)))];
  outbox_[connection].push_back(std::move(reply));
}

void ClientServer::flush(const std::function<NodeId()>& leader) {
  for (auto& [connection, replies] : outbox_) {
    wire::ReplyWriter writer(cluster_, self_);
    for (wire::ClientReply& each : replies) {
      if (!listener_.accepts(connection)) break;
      if (outcome_of(each) != ErrorCode::ok) std::get<wire::ValueReply>(each).leader = leader();
      if (writer.add(each)) continue;
      listener_.send(connection, writer.finish());
      const bool added = writer.add(each);
      invariant(added, "an empty packet takes any reply");
    }
    // send() counts the drop if the connection accepts nothing, even for an empty packet.
    if (!writer.empty() || !listener_.accepts(connection))
      listener_.send(connection, writer.finish());
  }
  outbox_.clear();
}

}  // namespace paxledger::node
