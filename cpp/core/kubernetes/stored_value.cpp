#include "core/kubernetes/stored_value.hpp"

#include <utility>

#include "base/text.hpp"
#include "core/kubernetes/protobuf.hpp"

namespace paxledger::kubernetes {
namespace {

constexpr std::string_view kProtobufMagic{"k8s\0", 4};
constexpr std::string_view kEncryptedMagic = "k8s:enc:";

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
  const std::string_view type = field_of(message, kTypeField).bytes();
  const Envelope envelope{.api_version = field_of(type, kApiVersionField).bytes(),
                          .kind = field_of(type, kKindField).bytes(),
                          .object = field_of(message, kObjectField).bytes()};
  const bool is_intact = is_message(message) && is_message(type) && is_message(envelope.object);
  if (!is_intact || envelope.kind.empty()) return {};
  return envelope;
}

std::string replace_object(std::string_view value, std::string_view object) {
  std::string out(kProtobufMagic);
  bool is_replaced = false;
  for (ByteReader in(value.substr(kProtobufMagic.size())); !in.empty();) {
    const WireField field = read_field(in);
    if (field.number != kObjectField) {
      append_field(out, field);
    } else if (!std::exchange(is_replaced, true)) {
      append_field(out, {kObjectField, WireType::sized, object});
    }
  }
  return out;
}

Encryption read_encryption(std::string_view value) {
  std::string_view rest = value.substr(kEncryptedMagic.size());
  Encryption encryption;
  encryption.provider = take_until(rest, ':');
  encryption.version = take_until(rest, ':');
  encryption.key = take_until(rest, ':');
  return encryption;
}

std::string encryption_key_of(std::string_view value) {
  constexpr std::size_t kHeaderBytesMax = 300;
  if (!is_encrypted(value)) return "identity";
  const auto [provider, version, key] =
      read_encryption(value.substr(0, kEncryptedMagic.size() + kHeaderBytesMax));
  return std::string(provider).append(":").append(version).append(":").append(key);
}

}  // namespace paxledger::kubernetes
