// Decodes a message of etcd's API from protobuf, by the tables of its fields.
//
// The front decodes requests with it, and the client decodes responses. As a template, it is
// compiled only for the messages that a program reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>

#include "base/protobuf.hpp"
#include "base/utf8.hpp"
#include "etcd/api/tables.hpp"

namespace paxledger::etcd {

// As protobuf demands, the last value of a field wins, messages that occur twice are merged, and a
// field of the wrong wire type counts as unknown. Unknown fields are skipped.
class ProtobufDecoder {
 public:
  enum class Fault : std::uint8_t { none, malformed, too_complex };

  // `elements_max` bounds the elements of all repeated fields together.
  ProtobufDecoder(std::size_t depth_max, std::size_t elements_max)
      : depth_max_(depth_max), elements_max_(elements_max) {}

  // Adds the fields in `bytes` to the message, and stops at the first fault.
  template <class Message>
  void read_message(std::string_view bytes, Message& message) {
    if (++depth_ > depth_max_) fault_ = Fault::too_complex;
    for (ByteReader in(bytes); fault_ == Fault::none && !in.empty();) {
      const protobuf::WireField wire = protobuf::read_field(in);
      if (in.failed()) {
        fault_ = Fault::malformed;
        break;
      }
      fields(message, [&](const Field& field, auto&& member) {
        if (field.number == wire.number) read(wire, field.form, member);
      });
    }
    --depth_;
  }

  [[nodiscard]] Fault fault() const { return fault_; }
  [[nodiscard]] std::size_t elements() const { return elements_; }
  // Tells whether a field of the form `text` was not UTF-8. Such a field is read all the same.
  [[nodiscard]] bool has_invalid_text() const { return has_invalid_text_; }

 private:
  template <class T>
  static T from_varint(std::uint64_t value) {
    if constexpr (std::is_enum_v<T>) {
      return static_cast<T>(static_cast<std::int32_t>(value));
    } else {
      return static_cast<T>(value);
    }
  }

  bool count_element() {
    if (++elements_ > elements_max_) fault_ = Fault::too_complex;
    return fault_ == Fault::none;
  }

  template <class T>
  void read(const protobuf::WireField& wire, Field::Form form, T& member) {
    if constexpr (IsNumber<T>) {
      if (wire.is_varint()) member = from_varint<T>(wire.value);
    } else if constexpr (IsRepeated<T>) {
      read_elements(wire, form, member);
    } else if (!wire.is_sized()) {
      return;
    } else if constexpr (Is<T, std::string>) {
      member.assign(wire.payload.data(), wire.payload.size());
      if (form == Field::text && utf8_length(member) < member.size()) has_invalid_text_ = true;
    } else if constexpr (IsOptional<T>) {
      read_message(wire.payload, member ? *member : member.emplace());
    } else if constexpr (IsChoice<T>) {
      using Alternative = typename T::Alternative;
      auto* held = std::get_if<Alternative>(&member.variant);
      read_message(wire.payload, held ? *held : member.variant.template emplace<Alternative>());
    } else {
      read_message(wire.payload, member);
    }
  }

  template <class T>
  void read_elements(const protobuf::WireField& wire, Field::Form form, std::vector<T>& member) {
    if constexpr (IsNumber<T>) {
      if (wire.is_sized()) return read_packed(wire.payload, member);
    }
    const bool fits = IsNumber<T> ? wire.is_varint() : wire.is_sized();
    if (fits && count_element()) read(wire, form, member.emplace_back());
  }

  template <class T>
  void read_packed(std::string_view bytes, std::vector<T>& member) {
    ByteReader in(bytes);
    while (!in.empty() && count_element()) member.push_back(from_varint<T>(in.varint()));
    if (in.failed()) fault_ = Fault::malformed;
  }

  const std::size_t depth_max_;
  const std::size_t elements_max_;
  std::size_t depth_ = 0;
  std::size_t elements_ = 0;
  Fault fault_ = Fault::none;
  bool has_invalid_text_ = false;
};

// Adds the fields in `bytes` to a response, which may have any number of keys or events. Returns
// whether the fields are well-formed.
template <class Message>
[[nodiscard]] bool decode_response(std::string_view bytes, Message& response) {
  constexpr std::size_t kResponseDepthMax = 16;
  ProtobufDecoder decoder(kResponseDepthMax, std::numeric_limits<std::size_t>::max());
  decoder.read_message(bytes, response);
  return decoder.fault() == ProtobufDecoder::Fault::none;
}

}  // namespace paxledger::etcd
