// NaCl's box (XSalsa20 and Poly1305) for bytes that come in parts.
//
// crypto_box_afternm() gives the same bytes, but needs a whole box in memory. It also derives a key
// from the first 16 bytes of each nonce, which in CURVE are the same for all messages.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "servers/zeromq/curve/keys.hpp"

namespace paxledger::curve {

inline constexpr std::size_t kTagBytes = 16;
inline constexpr std::size_t kShortNonceBytes = 8;

using Tag = std::array<char, kTagBytes>;
using ShortNonce = std::array<char, kShortNonceBytes>;

[[nodiscard]] ShortNonce short_nonce_of(std::uint64_t number);

class Cipher {
 public:
  // Precondition: the prefix has 16 bytes.
  Cipher(const Key& shared_key, std::string_view nonce_prefix);

  // `plain_bytes` is the size of its content.
  void begin_box(const ShortNonce& nonce, std::uint64_t plain_bytes);
  // Encrypts or decrypts the next bytes of the box. `out` may be `bytes.data()`.
  void apply(std::string_view bytes, char* out);
  // Adds the next encrypted bytes to the tag.
  void authenticate(std::string_view encrypted);
  // Each of these ends the box.
  [[nodiscard]] Tag take_tag();
  [[nodiscard]] bool has_tag(const Tag& tag);

 private:
  // libsodium computes up to eight blocks at once.
  static constexpr std::size_t kStreamBytes = 512;

  void apply_blocks(std::string_view bytes, char* out);
  void refill(std::size_t wanted_bytes);

  Key key_;
  ShortNonce nonce_{};
  std::uint64_t next_block_ = 0;
  std::array<char, kStreamBytes> stream_{};  // the key stream before `next_block_`
  std::size_t filled_ = 0;                   // bytes of `stream_`
  std::size_t used_ = 0;
  alignas(16) std::array<char, 256> authenticator_{};
};

}  // namespace paxledger::curve
