// Splits a message of protobuf into its fields, and writes fields, without knowing what they mean.
//
//   message := { tag:varint payload }*        tag = 8 * number + type
//   payload := varint | 8 bytes | length:varint bytes | 4 bytes       for the types 0, 1, 2 and 5
//
// The etcd front calls the inline functions for each field of each request and response.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_reader.hpp"

namespace paxledger::protobuf {

enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };

inline constexpr unsigned kTypeBits = 3;

struct WireField {
  std::uint64_t number = 0;
  WireType type = WireType::sized;
  std::string_view payload;  // without the length prefix of a sized field
  std::uint64_t value = 0;   // the decoded payload, or 0 for a sized field

  [[nodiscard]] bool is_varint() const { return type == WireType::varint; }
  // Strings, bytes and messages are sized.
  [[nodiscard]] bool is_sized() const { return type == WireType::sized; }
  // The first is empty for a number, and the second is 0 for a sized field.
  [[nodiscard]] std::string_view bytes() const { return is_sized() ? payload : std::string_view(); }
  [[nodiscard]] std::int64_t integer() const { return static_cast<std::int64_t>(value); }
};

// Makes `in` fail if the next field is malformed. Without `flatten`, the front takes 3 % more
// decode a request.
[[gnu::flatten]] inline WireField read_field(ByteReader& in) {
  const std::uint64_t tag = in.varint();
  WireField field{tag >> kTypeBits, static_cast<WireType>(tag % (1U << kTypeBits))};
  if (field.number == 0) in.fail();
  if (field.is_sized()) {
    field.payload = in.varint_sized();
    return field;
  }
  const std::string_view before = ByteReader(in).rest();
  if (field.is_varint()) {
    field.value = in.varint();
  } else if (field.type == WireType::fixed64) {
    field.value = in.number<std::uint64_t>();
  } else if (field.type == WireType::fixed32) {
    field.value = in.number<std::uint32_t>();
  } else {
    in.fail();
  }
  if (!in.failed()) field.payload = {before.data(), before.size() - ByteReader(in).rest().size()};
  return field;
}

// Returns the last field with this number, or an empty one.
[[nodiscard]] WireField field_of(std::string_view message, std::uint64_t number);

// Returns the longest start of `bytes` that is a row of whole fields. It does not look into them.
[[nodiscard]] std::string_view whole_fields(std::string_view bytes);
[[nodiscard]] inline bool is_message(std::string_view bytes) {
  return whole_fields(bytes).size() == bytes.size();
}

[[nodiscard]] constexpr std::uint64_t tag_of(std::uint64_t number, WireType type) {
  return number << kTypeBits | static_cast<std::uint64_t>(type);
}

inline void append_number(std::string& out, std::uint64_t number, std::uint64_t value) {
  append_varint(out, tag_of(number, WireType::varint));
  append_varint(out, value);
}
// The caller appends the `size` bytes of the payload.
inline void begin_sized(std::string& out, std::uint64_t number, std::size_t size) {
  append_varint(out, tag_of(number, WireType::sized));
  append_varint(out, size);
}
inline void append_bytes(std::string& out, std::uint64_t number, std::string_view bytes) {
  begin_sized(out, number, bytes.size());
  out += bytes;
}
// Writes the payload as it is, and ignores `field.value`.
void append_field(std::string& out, const WireField& field);

}  // namespace paxledger::protobuf
