// The few forms of protobuf in which etcd stores its records. The command line reads them too, and
// is built without the libraries of the front.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/byte_reader.hpp"

namespace paxledger::etcd {

// Calls visit(field, number, bytes) for each value. Returns whether the record is well-formed.
[[nodiscard]] bool read_record(std::string_view record, const auto& visit) {
  ByteReader in(record);
  while (!in.empty()) {
    const std::uint64_t tag = in.varint();
    if (tag % 8 != 0 && tag % 8 != 2) return false;
    const std::uint64_t number = tag % 8 == 0 ? in.varint() : 0;
    visit(tag / 8, number, tag % 8 == 2 ? in.varint_sized() : std::string_view());
  }
  return !in.failed();
}

struct RecordWriter {
  std::string bytes;

  RecordWriter& number(std::uint64_t field, std::uint64_t value) {
    if (value == 0) return *this;
    append_varint(bytes, field * 8);
    append_varint(bytes, value);
    return *this;
  }
  RecordWriter& text(std::uint64_t field, std::string_view value) {
    return value.empty() ? *this : message(field, value);
  }
  // An empty message is written too: Go reads a missing one as a null pointer.
  RecordWriter& message(std::uint64_t field, std::string_view value) {
    append_varint(bytes, field * 8 + 2);
    append_varint_sized(bytes, value);
    return *this;
  }
};

}  // namespace paxledger::etcd
