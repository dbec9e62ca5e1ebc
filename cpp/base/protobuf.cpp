#include "base/protobuf.hpp"

namespace paxledger::protobuf {
namespace {

constexpr unsigned kTypeBits = 3;
constexpr std::uint64_t kTypeMask = (1U << kTypeBits) - 1;

// Takes a varint without decoding it.
std::string_view take_varint(ByteReader& in) {
  ByteReader ahead = in;
  ahead.varint();
  if (ahead.failed()) in.fail();
  return in.bytes(ByteReader(in).rest().size() - ahead.rest().size());
}

std::string_view take_payload(ByteReader& in, WireType type) {
  switch (type) {
    case WireType::varint:
      return take_varint(in);
    case WireType::fixed64:
      return in.bytes(sizeof(std::uint64_t));
    case WireType::sized:
      return in.varint_sized();
    case WireType::fixed32:
      return in.bytes(sizeof(std::uint32_t));
  }
  in.fail();
  return {};
}

}  // namespace

std::int64_t WireField::integer() const {
  ByteReader in(payload);
  if (type == WireType::varint) return static_cast<std::int64_t>(in.varint());
  if (type == WireType::fixed64) return static_cast<std::int64_t>(in.number<std::uint64_t>());
  if (type == WireType::fixed32) return in.number<std::uint32_t>();
  return 0;
}

WireField read_field(ByteReader& in) {
  const std::uint64_t tag = in.varint();
  WireField field{tag >> kTypeBits, static_cast<WireType>(tag & kTypeMask)};
  if (field.number == 0) in.fail();
  field.payload = take_payload(in, field.type);
  return field;
}

void append_field(std::string& out, const WireField& field) {
  append_varint(out, (field.number << kTypeBits) | static_cast<std::uint64_t>(field.type));
  if (field.is_sized()) append_varint(out, field.payload.size());
  out += field.payload;
}

WireField field_of(std::string_view message, std::uint64_t number) {
  WireField found;
  for (ByteReader in(message); !in.empty();) {
    const WireField field = read_field(in);
    if (field.number == number) found = field;
  }
  return found;
}

bool is_message(std::string_view bytes) {
  ByteReader in(bytes);
  while (!in.empty()) read_field(in);
  return !in.failed();
}

}  // namespace paxledger::protobuf
