// Encrypted connections (CURVE, https://rfc.zeromq.org/spec/26) between parties that know each
// other's public keys.
//
// A key is 32 bytes, written as 40 characters of Z85, as ZeroMQ does.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <zmq.hpp>

#include "base/result.hpp"
#include "network/net/sockets/context.hpp"

namespace paxledger::net {

struct KeyPair {
  std::string public_key;
  std::string secret_key;
};

inline constexpr std::size_t kKeyBytes = 32;

// Between the two forms of a key. Other input gives a key of zeros.
[[nodiscard]] std::string key_bytes(const std::string& text);
[[nodiscard]] std::string key_text(std::string_view bytes);

[[nodiscard]] KeyPair draw_key_pair();
// The pair that a secret key belongs to. Errors: configuration (not a key).
[[nodiscard]] Result<KeyPair> key_pair_of(const std::string& secret_key);

// For a socket that listens: an Authenticator decides who may connect. `domain` tells it which
// socket is meant. Call before bind(). libzmq admits every key while a context has no
// Authenticator, so check sender_key() as well.
Result<void> require_keys(zmq::socket_t& socket, const KeyPair& own, const std::string& domain);

// For a socket that connects: only the owner of `server_key` can answer. Call before connect().
Result<void> use_keys(zmq::socket_t& socket, const KeyPair& own, const std::string& server_key);

// The public key of the sender of a received frame; empty if the connection is not encrypted.
[[nodiscard]] std::string sender_key(const zmq::message_t& frame);

// Decides who may connect to the sockets of a context (ZAP, https://rfc.zeromq.org/spec/27). One
// thread owns it.
class Authenticator {
 public:
  // Call before a socket with keys is bound, and once for a context. Errors: io.
  static Result<Authenticator> open(Context& context);

  using MayConnect = std::function<bool(std::string_view domain, std::string_view public_key,
                                        std::string_view ip_address)>;
  // Answers all questions that have come. After a refusal the other side must connect() again.
  void answer(const MayConnect& may_connect);

  // Becomes readable when there are new questions, but only after answer() has returned once.
  [[nodiscard]] int descriptor() const;

 private:
  explicit Authenticator(zmq::socket_t socket) : socket_(std::move(socket)) {}
  zmq::socket_t socket_;
};

}  // namespace paxledger::net
