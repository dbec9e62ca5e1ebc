// A bound ROUTER whose connections hold bounded memory and descriptors (docs/decisions/0028).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <zmq.hpp>

#include "base/result.hpp"
#include "network/net/polling/polled_socket.hpp"
#include "network/net/sockets/context.hpp"
#include "network/net/sockets/curve.hpp"
#include "network/net/sockets/local_guard.hpp"

namespace paxledger::net {

struct ListenerSettings {
  std::string endpoint;
  std::optional<KeyPair> keys;  // without them, it listens on loopback only
  std::string domain;           // for the Authenticator
  SocketBounds bounds;
  // The system assigns the lowest free descriptor. Connections from this one on are closed at once,
  // so that descriptors are left for files.
  int first_refused = 0;
  std::shared_ptr<LocalGuard> guard;  // for a listener without keys
};

// libzmq keeps a message in memory until its last frame has come, and has no limit on the number of
// frames. So this file defines recv(), with which libzmq reads, and lets an Intake decide each
// read.
//
// One thread owns it. The context must have one I/O thread.
class Listener {
 public:
  // Errors: configuration (not loopback, not a key), io (address in use, …).
  static Result<Listener> open(Context& context, const ListenerSettings& settings);

  Listener(Listener&&) noexcept;
  Listener& operator=(Listener&&) noexcept;
  ~Listener();

  // As PolledSocket::read. Read in no other way, or connections seem to keep what they sent.
  FrameReader::Got read(FrameReader& reader);

  // For polling, and for sending; an empty packet closes the connection.
  [[nodiscard]] PolledSocket& socket();
  // The actual address, if port 0 was asked for.
  [[nodiscard]] std::string endpoint() const;

  struct State;

 private:
  explicit Listener(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace paxledger::net
