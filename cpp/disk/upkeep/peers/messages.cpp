#include "disk/upkeep/peers/messages.hpp"

#include <type_traits>

#include "base/byte_reader.hpp"

namespace paxledger::upkeep {
namespace {

template <class T>
void put_field(std::string& out, const T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    append_varint(out, static_cast<std::uint64_t>(value));
  } else if constexpr (std::is_same_v<T, std::string>) {
    append_varint_sized(out, value);
  } else if constexpr (std::is_same_v<T, SharedBytes>) {
    append_varint_sized(out, value.view());
  } else if constexpr (std::is_same_v<T, storage::HeightRange>) {
    put_field(out, value.first);
    put_field(out, value.last);
  } else if constexpr (requires { value.value(); }) {
    append_varint(out, value.value());
  } else if constexpr (requires { value.size(); }) {
    append_varint(out, value.size());
    for (const auto& item : value) put_field(out, item);
  } else {
    std::apply([&](const auto&... each) { (put_field(out, each), ...); }, T::fields(value));
  }
}

template <class T>
void get_field(ByteReader& in, T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    value = static_cast<T>(in.varint());
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = in.varint_sized();
  } else if constexpr (std::is_same_v<T, SharedBytes>) {
    value = SharedBytes::copy_of(in.varint_sized());
  } else if constexpr (std::is_same_v<T, storage::HeightRange>) {
    get_field(in, value.first);
    get_field(in, value.last);
    if (value.first == Height(0)) in.fail();
  } else if constexpr (std::is_same_v<T, Height>) {
    value = Height(in.varint());
    if (value > storage::kHeightMax) in.fail();
  } else if constexpr (requires { value.value(); }) {
    value = T(in.varint());
  } else if constexpr (requires { value.size(); }) {
    const std::uint64_t count = in.varint();
    if (count > kListItemsMax) in.fail();
    while (value.size() < count && !in.failed()) get_field(in, value.emplace_back());
  } else {
    std::apply([&](auto&... each) { (get_field(in, each), ...); }, T::fields(value));
  }
}

template <class T>
void put_message(std::string& out, const T& message) {
  put_field(out, message);
  if constexpr (requires { T::appended_fields(message); }) {
    std::apply([&](const auto&... each) { (put_field(out, each), ...); },
               T::appended_fields(message));
  }
}

template <class T>
void get_message(ByteReader& in, T& message) {
  get_field(in, message);
  if constexpr (requires { T::appended_fields(message); }) {
    const auto get_if_sent = [&in](auto& field) {
      if (!in.empty()) get_field(in, field);
    };
    std::apply([&](auto&... each) { (get_if_sent(each), ...); }, T::appended_fields(message));
  }
}

template <std::size_t index = 0>
Message empty_message_of(std::size_t kind) {
  if constexpr (index == std::variant_size_v<Message>) {
    return Unable();
  } else {
    return kind == index ? Message(std::in_place_index<index>) : empty_message_of<index + 1>(kind);
  }
}

}  // namespace

SharedBytes encode_message(const Message& message) {
  std::string bytes(1, static_cast<char>(message.index()));
  std::visit([&bytes](const auto& one) { put_message(bytes, one); }, message);
  return SharedBytes(std::move(bytes));
}

Message decode_message(std::string_view bytes) {
  ByteReader in(bytes);
  Message message = empty_message_of(in.number<std::uint8_t>());
  std::visit([&in](auto& one) { get_message(in, one); }, message);
  if (in.failed()) return Unable();
  return message;
}

}  // namespace paxledger::upkeep
