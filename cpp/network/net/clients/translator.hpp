// Serves clients of another protocol version with requests of today's.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "network/net/clients/connection_id.hpp"
#include "network/wire/client/client_messages.hpp"

namespace paxledger::net {

// Stands between the socket for clients and the node. One request of a client may become several
// requests to the node, one after the other. The event loop owns it.
//
// Invariant: if the node answers each request of next(), each request of take() is answered once.
class Translator {
 public:
  virtual ~Translator() = default;

  // The packet in today's encoding; nothing if it has a version that is not translated.
  [[nodiscard]] virtual std::optional<SharedBytes> import_packet(const SharedBytes& packet) = 0;
  // Gives a packet of wire::ReplyWriter the client's encoding.
  [[nodiscard]] virtual std::string export_packet(std::string packet) const = 0;

  // A request of an imported packet. Returns the reply if it is known at once.
  [[nodiscard]] virtual std::optional<wire::ClientReply> take(ConnectionId connection,
                                                              wire::ClientRequest request,
                                                              Instant deadline) = 0;

  struct Request {
    ConnectionId connection;
    wire::ClientRequest request;
  };
  [[nodiscard]] virtual bool has_next() const = 0;
  // The next request to the node. Precondition: has_next().
  [[nodiscard]] virtual Request next(Instant now) = 0;
  // The node's reply to one of these. Returns the reply to the client, unless more requests follow.
  [[nodiscard]] virtual std::optional<wire::ClientReply> answer(wire::ClientReply reply) = 0;
};

}  // namespace paxledger::net
