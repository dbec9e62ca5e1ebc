#include "base/protobuf.hpp"

namespace paxledger::protobuf {

WireField field_of(std::string_view message, std::uint64_t number) {
  WireField found;
  for (ByteReader in(message); !in.empty();) {
    const WireField field = read_field(in);
    if (field.number == number) found = field;
  }
  return found;
}

std::string_view whole_fields(std::string_view bytes) {
  std::size_t size = 0;
  for (ByteReader in(bytes); !in.empty();) {
    read_field(in);
    if (!in.failed()) size = bytes.size() - ByteReader(in).rest().size();
  }
  return bytes.substr(0, size);
}

void append_field(std::string& out, const WireField& field) {
  append_varint(out, tag_of(field.number, field.type));
  if (field.is_sized()) append_varint(out, field.payload.size());
  out += field.payload;
}

}  // namespace paxledger::protobuf
