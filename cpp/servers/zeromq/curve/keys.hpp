// The keys of CURVE. This folder has no sockets and no clock, and only key_files.hpp reads files.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "servers/zeromq/zmtp/protocol.hpp"

namespace paxledger::curve {

// A public, secret or shared key. It is compared in constant time, and erased at its end.
class Key {
 public:
  static constexpr std::size_t kBytes = 32;

  Key() = default;
  // Precondition: there are kBytes.
  explicit Key(std::string_view bytes);
  Key(const Key&) = default;
  Key& operator=(const Key&) = default;
  ~Key();

  [[nodiscard]] static Key draw();
  // Returns nothing unless the text has 40 characters of Z85.
  [[nodiscard]] static std::optional<Key> parse(const std::string& text);
  // Returns those 40 characters. Call it only for a public key.
  [[nodiscard]] std::string text() const;

  [[nodiscard]] std::string_view view() const;
  [[nodiscard]] const std::uint8_t* data() const { return bytes_.data(); }
  [[nodiscard]] std::uint8_t* data() { return bytes_.data(); }

  bool operator==(const Key& other) const;

 private:
  std::array<std::uint8_t, kBytes> bytes_{};
};

struct KeyPair {
  Key secret_key;
  Key public_key;

  [[nodiscard]] static KeyPair of(const Key& secret_key);
  bool operator==(const KeyPair&) const = default;
};

// What one entry needs for its handshakes.
struct Keys {
  KeyPair own;
  // The public keys of the programs. Without any, every client is admitted.
  std::vector<Key> peers;
  // Set if the program is the server: its socket type. `peers` then has one key.
  std::optional<zmtp::SocketType> server_type;

  [[nodiscard]] bool is_server() const { return !server_type; }
  // Returns the type that the front names as a client. Precondition: it is one.
  [[nodiscard]] zmtp::SocketType own_type() const;
  [[nodiscard]] bool admit(const Key& peer) const;

  bool operator==(const Keys&) const = default;
};

// Bytes as libsodium takes them.
[[nodiscard]] inline const std::uint8_t* unsigned_bytes(const char* bytes) {
  return reinterpret_cast<const std::uint8_t*>(bytes);
}
[[nodiscard]] inline std::uint8_t* unsigned_bytes(char* bytes) {
  return reinterpret_cast<std::uint8_t*>(bytes);
}

}  // namespace paxledger::curve
