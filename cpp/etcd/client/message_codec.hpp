// Encodes requests and decodes responses, by the front's tables of fields.
//
// It uses the records of etcd/store instead of protozero, because the command line is also
// built where that library cannot be had. Only the few messages of the client are compiled.
#pragma once

#include <string>
#include <string_view>

#include "etcd/api/tables.hpp"
#include "etcd/store/records.hpp"

namespace paxledger::etcd {

template <class Message>
std::string encode_message(const Message& message);

template <class T>
void encode_value(RecordWriter& out, std::uint32_t field, const T& value) {
  if constexpr (IsNumber<T>) {
    out.number(field, static_cast<std::uint64_t>(value));
  } else if constexpr (Is<T, std::string>) {
    out.text(field, value);
  } else if constexpr (IsRepeated<T>) {
    for (const auto& element : value) encode_value(out, field, element);
  } else if constexpr (IsChoice<T>) {
    const auto* const held = std::get_if<typename T::Alternative>(&value.variant);
    if (held != nullptr) encode_value(out, field, *held);
  } else {
    out.message(field, encode_message(value));
  }
}

template <class Message>
std::string encode_message(const Message& message) {
  RecordWriter out;
  fields(message,
         [&out](const Field& field, const auto& value) { encode_value(out, field.number, value); });
  return std::move(out.bytes);
}

// Adds these fields to the message. Returns whether they are well-formed.
template <class Message>
[[nodiscard]] bool decode_message(std::string_view record, Message& message, int depth = 0);

template <class T>
bool decode_value(std::uint64_t number, std::string_view bytes, T& value, int depth) {
  if constexpr (IsNumber<T>) {
    value = static_cast<T>(number);
    return true;
  } else if constexpr (Is<T, std::string>) {
    value = bytes;
    return true;
  } else if constexpr (IsRepeated<T>) {
    return decode_value(number, bytes, value.emplace_back(), depth);
  } else if constexpr (IsOptional<T>) {
    return decode_message(bytes, value.emplace(), depth);
  } else if constexpr (IsChoice<T>) {
    return decode_message(bytes, value.variant.template emplace<typename T::Alternative>(), depth);
  } else {
    return decode_message(bytes, value, depth);
  }
}

template <class Message>
bool decode_message(std::string_view record, Message& message, int depth) {
  constexpr int kNestingMax = 16;
  bool is_valid = depth < kNestingMax;
  const auto take = [&](std::uint64_t tag, std::uint64_t number, std::string_view bytes) {
    fields(message, [&](const Field& field, auto&& member) {
      if (is_valid && field.number == tag)
        is_valid = decode_value(number, bytes, member, depth + 1);
    });
  };
  return read_record(record, take) && is_valid;
}

}  // namespace paxledger::etcd
