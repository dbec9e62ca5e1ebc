// Encodes a message of etcd's API as protobuf, by the tables of its fields.
//
// The front encodes responses with it, and the client encodes requests. A nested message follows
// its size, so the fields are visited once to add up sizes, and once to write.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/protobuf.hpp"
#include "etcd/api/tables.hpp"

namespace paxledger::etcd {

template <class Message>
[[nodiscard]] std::size_t message_size(const Message& message);

// Calls sink.number(), sink.bytes() or sink.message() for each value that goes on the wire.
template <class Sink, class T>
void emit(Sink& sink, const Field& field, const T& value, bool even_default = false) {
  if constexpr (IsNumber<T>) {
    // Negative numbers take ten bytes, those of enums too.
    const auto varint = static_cast<std::uint64_t>(static_cast<std::int64_t>(value));
    if (even_default || varint != 0) sink.number(field.number, varint);
  } else if constexpr (Is<T, std::string>) {
    if (even_default || !value.empty()) sink.bytes(field.number, value);
  } else if constexpr (Is<T, EncodedEvent>) {
    sink.bytes(field.number, value.bytes());
  } else if constexpr (IsRepeated<T>) {
    for (const auto& element : value) emit(sink, field, element, true);
  } else if constexpr (IsOptional<T>) {
    if (value) emit(sink, field, *value);
  } else if constexpr (IsChoice<T>) {
    if (const auto* held = std::get_if<typename T::Alternative>(&value.variant)) {
      emit(sink, field, *held);
    }
  } else {
    const std::size_t size = message_size(value);
    if (size > 0 || field.form != Field::unless_empty) sink.message(field.number, value, size);
  }
}

template <class Sink, class Message>
void emit_fields(Sink& sink, const Message& message) {
  fields(message, [&](const Field& field, const auto& value) { emit(sink, field, value); });
}

struct SizeSink {
  std::size_t total = 0;

  static constexpr std::size_t varint_size(std::uint64_t value) {
    return (static_cast<std::size_t>(std::bit_width(value | 1U)) + 6) / 7;
  }

  void number(std::uint32_t field, std::uint64_t value) {
    total += varint_size(field << protobuf::kTypeBits) + varint_size(value);
  }
  void bytes(std::uint32_t field, std::string_view value) { message(field, value, value.size()); }
  void message(std::uint32_t field, const auto& /*value*/, std::size_t size) {
    number(field, size);
    total += size;
  }
};

struct WireSink {
  std::string& out;

  void number(std::uint32_t field, std::uint64_t value) {
    protobuf::append_number(out, field, value);
  }
  void bytes(std::uint32_t field, std::string_view value) {
    protobuf::append_bytes(out, field, value);
  }
  void message(std::uint32_t field, const auto& value, std::size_t size) {
    protobuf::begin_sized(out, field, size);
    emit_fields(*this, value);
  }
};

template <class Message>
std::size_t message_size(const Message& message) {
  SizeSink sink;
  emit_fields(sink, message);
  return sink.total;
}

template <class Message>
void append_message(std::string& out, const Message& message) {
  WireSink sink{out};
  emit_fields(sink, message);
}

template <class Message>
[[nodiscard]] std::string encode_message(const Message& message) {
  std::string out;
  out.reserve(message_size(message));
  append_message(out, message);
  return out;
}

}  // namespace paxledger::etcd
