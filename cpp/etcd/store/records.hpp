// The records in which etcd stores its keys, leases and accounts. Each is a message of protobuf.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/protobuf.hpp"

namespace paxledger::etcd {

// Calls visit(field, number, bytes) for each value. Returns whether the record is well-formed.
// None of the fields that we know has a fixed width, so such a field is skipped.
[[nodiscard]] bool read_record(std::string_view record, const auto& visit) {
  for (ByteReader in(record); !in.empty();) {
    const protobuf::WireField field = protobuf::read_field(in);
    if (in.failed()) return false;
    if (field.is_varint() || field.is_sized()) visit(field.number, field.value, field.bytes());
  }
  return true;
}

struct RecordWriter {
  std::string bytes;

  RecordWriter& number(std::uint64_t field, std::uint64_t value) {
    if (value != 0) protobuf::append_number(bytes, field, value);
    return *this;
  }
  RecordWriter& text(std::uint64_t field, std::string_view value) {
    return value.empty() ? *this : message(field, value);
  }
  // An empty message is written too: Go reads a missing one as a null pointer.
  RecordWriter& message(std::uint64_t field, std::string_view value) {
    protobuf::append_bytes(bytes, field, value);
    return *this;
  }
};

}  // namespace paxledger::etcd
