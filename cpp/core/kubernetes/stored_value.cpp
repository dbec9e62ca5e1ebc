#include "core/kubernetes/stored_value.hpp"

#include <algorithm>
#include <utility>

#include "base/protobuf.hpp"
#include "base/text.hpp"

namespace paxledger::kubernetes {
namespace {

constexpr std::string_view kProtobufMagic{"k8s\0", 4};
constexpr std::string_view kEncryptedMagic = "k8s:enc:";
// What the name of a key may have after its first colon.
constexpr std::string_view kKeyNameCharacters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+-./=@_ ";

// The envelope has the first two fields, and its type has the other two.
constexpr std::uint64_t kTypeField = 1;
constexpr std::uint64_t kObjectField = 2;
constexpr std::uint64_t kApiVersionField = 1;
constexpr std::uint64_t kKindField = 2;

}  // namespace

bool is_protobuf(std::string_view value) {
  return value.starts_with(kProtobufMagic);
}

bool is_encrypted(std::string_view value) {
  return value.starts_with(kEncryptedMagic);
}

std::optional<Envelope> read_envelope(std::string_view value) {
  if (!is_protobuf(value)) return {};
  const std::string_view message = value.substr(kProtobufMagic.size());
  const std::string_view type = protobuf::field_of(message, kTypeField).bytes();
  const Envelope envelope{.api_version = protobuf::field_of(type, kApiVersionField).bytes(),
                          .kind = protobuf::field_of(type, kKindField).bytes(),
                          .object = protobuf::field_of(message, kObjectField).bytes()};
  const bool is_intact = protobuf::is_message(message) && protobuf::is_message(type) &&
                         protobuf::is_message(envelope.object);
  if (!is_intact || envelope.kind.empty()) return {};
  return envelope;
}

std::string replace_object(std::string_view value, std::string_view object) {
  std::string out(kProtobufMagic);
  bool is_replaced = false;
  for (ByteReader in(value.substr(kProtobufMagic.size())); !in.empty();) {
    const protobuf::WireField field = protobuf::read_field(in);
    if (field.number != kObjectField) {
      protobuf::append_field(out, field);
    } else if (!std::exchange(is_replaced, true)) {
      protobuf::append_field(out, {kObjectField, protobuf::WireType::sized, object});
    }
  }
  return out;
}

bool Encryption::fits(std::string_view name) const {
  return longest_key.starts_with(name) &&
         (name.size() == longest_key.size() || longest_key[name.size()] == ':');
}

bool Encryption::has_key_of(const Encryption& other) const {
  // Random bytes look like a longer end of a name in fewer than one of a million values.
  constexpr std::size_t kRandomEndMax = 7;
  if (longest_key.size() < other.longest_key.size()) return other.has_key_of(*this);
  return provider == other.provider && version == other.version && fits(other.longest_key) &&
         longest_key.size() - other.longest_key.size() <= kRandomEndMax;
}

Encryption read_encryption(std::string_view value) {
  constexpr std::size_t kHeaderBytesMax = 300;
  if (!is_encrypted(value)) return {.key = "identity", .longest_key = "identity"};
  std::string_view rest = value.substr(kEncryptedMagic.size(), kHeaderBytesMax);
  Encryption encryption;
  encryption.provider = take_until(rest, ':');
  encryption.version = take_until(rest, ':');
  std::size_t end = std::min(rest.find(':'), rest.size());
  encryption.key = rest.substr(0, end);
  for (;;) {
    const std::size_t next = rest.find_first_not_of(kKeyNameCharacters, end + 1);
    if (next == std::string_view::npos || next == end + 1 || rest[next] != ':') break;
    // A single character before a colon is more often ciphertext than a part of the name.
    if (next > end + 2) encryption.key = rest.substr(0, next);
    end = next;
  }
  encryption.longest_key = rest.substr(0, end);
  return encryption;
}

}  // namespace paxledger::kubernetes
