// Splits a message of protobuf into its fields, without knowing what they mean.
//
//   message := { tag:varint payload }*        tag = 8 * number + type
//   payload := varint | 8 bytes | length:varint bytes | 4 bytes       for the types 0, 1, 2 and 5
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_reader.hpp"

namespace paxledger::protobuf {

enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };

struct WireField {
  std::uint64_t number = 0;
  WireType type = WireType::sized;
  std::string_view payload;  // without the length prefix of a sized field

  // Strings, bytes and messages are sized.
  [[nodiscard]] bool is_sized() const { return type == WireType::sized; }
  // The first is empty for a number, and the second is 0 for a sized field.
  [[nodiscard]] std::string_view bytes() const { return is_sized() ? payload : std::string_view(); }
  [[nodiscard]] std::int64_t integer() const;
};

// Makes `in` fail if the next field is malformed.
WireField read_field(ByteReader& in);
void append_field(std::string& out, const WireField& field);

// Returns the last field with this number, or an empty one.
[[nodiscard]] WireField field_of(std::string_view message, std::uint64_t number);

// Tells whether the bytes are a row of whole fields. It does not look into them.
[[nodiscard]] bool is_message(std::string_view bytes);

}  // namespace paxledger::protobuf
