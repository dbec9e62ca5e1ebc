#include "core/kv/commands/layout.hpp"

#include "base/bytes.hpp"
#include "base/invariant.hpp"

namespace paxledger::kv {
namespace {

// Where each field starts.
constexpr std::size_t kFormatAt = 0;
constexpr std::size_t kKindAt = 1;
constexpr std::size_t kKeyLengthAt = 2;
constexpr std::size_t kValueLengthAt = 4;
constexpr std::size_t kSessionAt = 8;
constexpr std::size_t kSequenceAt = 16;
constexpr std::size_t kAcknowledgedAt = 24;
constexpr std::size_t kArgumentAt = 32;
constexpr std::uint8_t kCommandFormat = 2;
constexpr std::uint8_t kFormatWithVia = 3;
constexpr unsigned kReceiptBit = 128;

Error bad_layout(std::size_t found, const std::string& rest) {
  return {ErrorCode::bad_request, "command: " + std::to_string(found) + rest};
}

Error over_limit(const std::string& what, std::size_t bytes, std::size_t bytes_max) {
  return {ErrorCode::too_large,
          what + " of " + std::to_string(bytes) + " bytes, at most " + std::to_string(bytes_max)};
}

void write_at(std::string& bytes, std::size_t at, std::uint64_t number) {
  for (std::size_t i = 0; i < sizeof number; ++i)
    bytes[at + i] = static_cast<char>(number >> 8 * i);
}

}  // namespace

std::string encode_layout(const Layout& layout) {
  invariant(layout.key.size() <= UINT16_MAX && layout.value.size() <= UINT32_MAX,
            "a command's key and value fit their length fields");
  std::string bytes;
  bytes.reserve(kCommandHeaderBytes + layout.key.size() + layout.value.size() + layout.via.size());
  append_le(bytes, layout.via.empty() ? kCommandFormat : kFormatWithVia);
  const unsigned flags = layout.receipt ? kReceiptBit : 0;
  append_le(bytes, static_cast<std::uint8_t>(static_cast<unsigned>(layout.kind) | flags));
  append_le(bytes, static_cast<std::uint16_t>(layout.key.size()));
  append_le(bytes, static_cast<std::uint32_t>(layout.value.size()));
  append_le(bytes, layout.session.value());
  append_le(bytes, layout.sequence.value());
  append_le(bytes, layout.acknowledged.value());
  append_le(bytes, layout.argument);
  bytes += layout.key;
  bytes += layout.value;
  bytes += layout.via;
  return bytes;
}

Result<Layout> read_layout(std::string_view bytes) {
  if (bytes.size() < kCommandHeaderBytes) {
    return bad_layout(bytes.size(),
                      " bytes, expected at least " + std::to_string(kCommandHeaderBytes));
  }
  const std::size_t key_length = read_le<std::uint16_t>(bytes, kKeyLengthAt);
  const std::size_t value_length = read_le<std::uint32_t>(bytes, kValueLengthAt);
  const std::size_t size = kCommandHeaderBytes + key_length + value_length;
  const auto format = read_le<std::uint8_t>(bytes, kFormatAt);
  const bool has_via = format == kFormatWithVia && bytes.size() >= size + kViaBytesMin &&
                       bytes.size() <= size + kViaBytesMax && key_length <= kKeyBytesMax &&
                       value_length <= kValueBytesMax;
  if (format != kCommandFormat && !has_via) {
    return Error{ErrorCode::bad_request, "command: version " + std::to_string(format) +
                                             ", expected " + std::to_string(kCommandFormat)};
  }
  if (bytes.size() != size && !has_via) {
    return bad_layout(bytes.size(), " bytes, its lengths say " + std::to_string(size));
  }
  if (key_length > kKeyBytesMax) return over_limit("key", key_length, kKeyBytesMax);
  if (value_length > kValueBytesMax) return over_limit("value", value_length, kValueBytesMax);
  const unsigned kind = read_le<std::uint8_t>(bytes, kKindAt);
  return Layout{static_cast<CommandKind>(kind & ~kReceiptBit),
                SessionId(read_le<std::uint64_t>(bytes, kSessionAt)),
                Sequence(read_le<std::uint64_t>(bytes, kSequenceAt)),
                Sequence(read_le<std::uint64_t>(bytes, kAcknowledgedAt)),
                read_le<std::uint64_t>(bytes, kArgumentAt),
                bytes.substr(kCommandHeaderBytes, key_length),
                bytes.substr(kCommandHeaderBytes + key_length, value_length),
                (kind & kReceiptBit) != 0,
                bytes.substr(size)};
}

bool has_via(std::string_view command) {
  return command.starts_with(static_cast<char>(kFormatWithVia));
}

void set_session(std::string& command, SessionId session, Sequence sequence,
                 Sequence acknowledged) {
  invariant(command.size() >= kCommandHeaderBytes, "only an encoded command gets a session");
  write_at(command, kSessionAt, session.value());
  write_at(command, kSequenceAt, sequence.value());
  write_at(command, kAcknowledgedAt, acknowledged.value());
}

void set_argument(std::string& command, std::uint64_t argument) {
  invariant(command.size() >= kCommandHeaderBytes, "only an encoded command gets an argument");
  write_at(command, kArgumentAt, argument);
}

}  // namespace paxledger::kv
