// The handshake of CurveZMQ (RFC 26), for the server and for the client.
//
// C and S are the lasting keys of client and server, and C' and S' those of one connection.
// Box[X](A, B) is X, sealed with the secret key A for the public key B.
//
//   HELLO    := 0x01 0x00 padding:72 C' nonce:8 Box[zeros:64](C', S)
//   WELCOME  := nonce:16 Box[S' cookie](S, C')
//   INITIATE := cookie nonce:8 Box[C vouch metadata](C', S')
//   READY    := nonce:8 Box[metadata](S', C')
//   cookie   := nonce:16 Box[C' and the secret of S'], with a key that only this server has
//   vouch    := nonce:16 Box[C' S](C, S')
//
// Invariants:
//  1. It completes only with a peer that has the secret of an admitted key.
//  2. A recorded handshake fails, because each connection has a new S' or C'.
//  3. It sends no ERROR, because libzmq would then never connect again.
//  4. An error names only public keys.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "servers/zeromq/curve/boxes.hpp"

namespace paxledger::curve {

// The random bytes of one handshake.
struct Secrets {
  Key transient;
  Key cookie;
  Key nonces;

  [[nodiscard]] static Secrets draw();
};

class Handshake {
 public:
  Handshake(std::shared_ptr<const Keys> keys, const Secrets& secrets)
      : keys_(std::move(keys)), secrets_(secrets) {}

  // Appends the HELLO of a client. Call it once, after both greetings.
  void begin(std::string& out);
  // Takes the next command of the peer, with its name, and appends the answer.
  // Errors: unauthorized, with a sentence about the peer.
  [[nodiscard]] Result<void> take(std::string_view command, std::string& out);
  // Returns what it means if the peer hangs up now, or an empty text if it means nothing.
  [[nodiscard]] std::string meaning_of_hang_up() const;

  [[nodiscard]] const Keys& keys() const { return *keys_; }
  // Returns whether the peer has proved its key. That is the precondition of the rest.
  [[nodiscard]] bool is_complete() const { return step_ == Step::complete; }
  [[nodiscard]] const Key& peer_key() const { return peer_key_; }
  [[nodiscard]] std::string_view peer_metadata() const { return peer_metadata_; }
  [[nodiscard]] Opener opener() const;
  // Appends the READY of a server. Call it once.
  [[nodiscard]] Sealer finish(zmtp::SocketType own_type, std::string& out);

 private:
  // What the peer must send next.
  enum class Step : std::uint8_t { hello, welcome, initiate, ready, complete };

  Result<void> take_hello(std::string_view data, std::string& out);
  Result<void> take_welcome(std::string_view data, std::string& out);
  Result<void> take_initiate(std::string_view data);
  Result<void> take_ready(std::string_view data);
  [[nodiscard]] std::string next_nonce();

  std::shared_ptr<const Keys> keys_;
  Secrets secrets_;  // Each is erased after its last use.
  Step step_ = Step::hello;
  Key own_transient_;  // public
  Key shared_key_;     // of C' and S, and then of C' and S'
  Key peer_key_;
  std::string peer_metadata_;
  std::uint64_t own_nonce_ = 0;
  std::uint64_t peer_nonce_ = 0;
};

}  // namespace paxledger::curve
