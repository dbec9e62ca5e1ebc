#include "servers/zeromq/curve/cipher.hpp"

#include <sodium.h>

#include <algorithm>
#include <cstring>

#include "base/invariant.hpp"

namespace paxledger::curve {
namespace {

constexpr std::size_t kSalsaBlockBytes = 64;

using Poly1305 = crypto_onetimeauth_poly1305_state;

Poly1305* as_poly1305(std::array<char, 256>& storage) {
  static_assert(sizeof(Poly1305) <= sizeof(storage) && alignof(Poly1305) <= 16);
  return reinterpret_cast<Poly1305*>(storage.data());
}

void combine_with_stream(const char* bytes, const char* stream, std::size_t count, char* out) {
  std::size_t at = 0;
  for (; at + sizeof(std::uint64_t) <= count; at += sizeof(std::uint64_t)) {
    std::uint64_t word = 0;
    std::uint64_t mask = 0;
    std::memcpy(&word, bytes + at, sizeof(word));
    std::memcpy(&mask, stream + at, sizeof(mask));
    word ^= mask;
    std::memcpy(out + at, &word, sizeof(word));
  }
  for (; at < count; ++at) out[at] = static_cast<char>(bytes[at] ^ stream[at]);
}

}  // namespace

ShortNonce short_nonce_of(std::uint64_t number) {
  ShortNonce nonce{};
  for (std::size_t i = nonce.size(); i > 0; --i, number >>= 8) {
    nonce[i - 1] = static_cast<char>(number);
  }
  return nonce;
}

Cipher::Cipher(const Key& shared_key, std::string_view nonce_prefix) {
  invariant(nonce_prefix.size() == crypto_core_hsalsa20_INPUTBYTES, "a nonce has 24 bytes");
  crypto_core_hsalsa20(key_.data(), unsigned_bytes(nonce_prefix.data()), shared_key.data(),
                       nullptr);
}

// The first 32 bytes of the key stream are the key of the tag.
void Cipher::begin_box(const ShortNonce& nonce, std::uint64_t plain_bytes) {
  nonce_ = nonce;
  next_block_ = 0;
  refill(crypto_onetimeauth_poly1305_KEYBYTES + std::min<std::uint64_t>(plain_bytes, kStreamBytes));
  crypto_onetimeauth_poly1305_init(as_poly1305(authenticator_), unsigned_bytes(stream_.data()));
  used_ = crypto_onetimeauth_poly1305_KEYBYTES;
}

void Cipher::apply(std::string_view bytes, char* out) {
  while (!bytes.empty()) {
    std::size_t count = bytes.size() - bytes.size() % kStreamBytes;
    if (used_ == filled_ && count > 0) {
      apply_blocks(bytes.substr(0, count), out);
    } else {
      if (used_ == filled_) refill(bytes.size());
      count = std::min(bytes.size(), filled_ - used_);
      combine_with_stream(bytes.data(), stream_.data() + used_, count, out);
      used_ += count;
    }
    bytes.remove_prefix(count);
    out += count;
  }
}

void Cipher::apply_blocks(std::string_view bytes, char* out) {
  crypto_stream_salsa20_xor_ic(unsigned_bytes(out), unsigned_bytes(bytes.data()), bytes.size(),
                               unsigned_bytes(nonce_.data()), next_block_, key_.data());
  next_block_ += bytes.size() / kSalsaBlockBytes;
}

void Cipher::refill(std::size_t wanted_bytes) {
  static constexpr std::array<char, kStreamBytes> kZeros{};
  const std::size_t blocks = (wanted_bytes + kSalsaBlockBytes - 1) / kSalsaBlockBytes;
  filled_ = std::min(kStreamBytes, blocks * kSalsaBlockBytes);
  apply_blocks({kZeros.data(), filled_}, stream_.data());
  used_ = 0;
}

void Cipher::authenticate(std::string_view encrypted) {
  crypto_onetimeauth_poly1305_update(as_poly1305(authenticator_), unsigned_bytes(encrypted.data()),
                                     encrypted.size());
}

Tag Cipher::take_tag() {
  Tag tag{};
  crypto_onetimeauth_poly1305_final(as_poly1305(authenticator_), unsigned_bytes(tag.data()));
  return tag;
}

bool Cipher::has_tag(const Tag& tag) {
  const Tag own = take_tag();
  return crypto_verify_16(unsigned_bytes(own.data()), unsigned_bytes(tag.data())) == 0;
}

}  // namespace paxledger::curve
