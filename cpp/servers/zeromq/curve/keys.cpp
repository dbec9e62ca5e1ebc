#include "servers/zeromq/curve/keys.hpp"

#include <sodium.h>

#include <algorithm>

#include "base/invariant.hpp"
#include "network/net/sockets/curve.hpp"

namespace paxledger::curve {
namespace {

// Without this call, libsodium uses none of the processor's vector instructions.
void start_sodium() {
  static const bool has_started = sodium_init() >= 0;
  invariant(has_started, "libsodium starts");
}

}  // namespace

Key::Key(std::string_view bytes) {
  invariant(bytes.size() == kBytes, "a key has 32 bytes");
  std::ranges::copy(bytes, bytes_.begin());
}

Key::~Key() {
  sodium_memzero(bytes_.data(), kBytes);
}

Key Key::draw() {
  start_sodium();
  Key key;
  randombytes_buf(key.data(), kBytes);
  return key;
}

std::optional<Key> Key::parse(const std::string& text) {
  Key key(net::key_bytes(text));
  if (key == Key() || key.text() != text) return std::nullopt;
  return key;
}

std::string Key::text() const {
  return net::key_text(view());
}

std::string_view Key::view() const {
  return {reinterpret_cast<const char*>(bytes_.data()), kBytes};
}

bool Key::operator==(const Key& other) const {
  return crypto_verify_32(data(), other.data()) == 0;
}

KeyPair KeyPair::of(const Key& secret_key) {
  start_sodium();
  KeyPair pair{.secret_key = secret_key};
  crypto_scalarmult_base(pair.public_key.data(), secret_key.data());
  return pair;
}

// It compares all keys, so that the time does not tell which one has matched.
bool Keys::admit(const Key& peer) const {
  return peers.empty() || std::ranges::count(peers, peer) > 0;
}

zmtp::SocketType Keys::own_type() const {
  invariant(server_type.has_value(), "only a client names its type first");
  return counterpart_of(*server_type);
}

}  // namespace paxledger::curve
