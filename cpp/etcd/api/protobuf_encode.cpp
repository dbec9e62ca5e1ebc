#include <bit>
#include <protozero/pbf_writer.hpp>

#include "etcd/api/codec.hpp"
#include "etcd/api/tables.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t varint_size(std::uint64_t value) {
  return (static_cast<std::size_t>(std::bit_width(value | 1U)) + 6) / 7;
}

// Negative numbers take ten bytes, those of enums too.
constexpr std::uint64_t as_varint(IsNumber auto value) {
  return static_cast<std::uint64_t>(static_cast<std::int64_t>(value));
}

template <class Message>
std::size_t message_size(const Message& message);

// Calls sink.number(), sink.bytes() or sink.message() for each value that is encoded.
template <class Sink, class T>
void emit(Sink& sink, const Field& field, const T& value, bool even_default = false) {
  if constexpr (IsNumber<T>) {
    if (even_default || value != T{}) sink.number(field.number, as_varint(value));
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

  void number(std::uint32_t tag, std::uint64_t value) {
    total += varint_size(tag << 3U) + varint_size(value);
  }
  void bytes(std::uint32_t tag, std::string_view value) { message(tag, value, value.size()); }
  void message(std::uint32_t tag, const auto&, std::size_t size) {
    number(tag, size);
    total += size;
  }
};

struct WireSink {
  std::string& out;
  protozero::pbf_writer writer{out};

  void number(std::uint32_t tag, std::uint64_t value) { writer.add_uint64(tag, value); }
  void bytes(std::uint32_t tag, std::string_view value) {
    writer.add_bytes(tag, value.data(), value.size());
  }
  // Not with a nested writer: that drops an empty message, and one of a known size leaves its
  // parent in a state that fails protozero's assertions.
  void message(std::uint32_t tag, const auto& value, std::size_t size) {
    constexpr auto kDelimited =
        static_cast<std::uint32_t>(protozero::pbf_wire_type::length_delimited);
    protozero::add_varint_to_buffer(&out, tag << 3U | kDelimited);
    protozero::add_varint_to_buffer(&out, size);
    emit_fields(*this, value);
  }
};

template <class Message>
std::size_t message_size(const Message& message) {
  SizeSink sink;
  emit_fields(sink, message);
  return sink.total;
}

std::size_t variant_size(const auto& variant) {
  return std::visit([](const auto& message) { return message_size(message); }, variant);
}

void append_variant(std::string& out, const auto& variant) {
  WireSink sink{out};
  std::visit([&](const auto& message) { emit_fields(sink, message); }, variant);
}

}  // namespace

EncodedEvent::EncodedEvent(const Event& event) {
  std::string out;
  out.reserve(message_size(event));
  WireSink sink{out};
  emit_fields(sink, event);
  bytes_ = SharedBytes(std::move(out));
}

std::size_t encoded_size(const KeyValue& message) {
  return message_size(message);
}
std::size_t protobuf_size(const Request& request) {
  return variant_size(request);
}
std::size_t protobuf_size(const Response& response) {
  return variant_size(response);
}
void append_protobuf(std::string& out, const Request& request) {
  append_variant(out, request);
}
void append_protobuf(std::string& out, const Response& response) {
  append_variant(out, response);
}

}  // namespace paxledger::etcd
