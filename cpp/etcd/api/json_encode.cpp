#include "etcd/api/codec.hpp"
#include "etcd/api/json_text.hpp"
#include "etcd/api/tables.hpp"

namespace paxledger::etcd {
namespace {

template <class Message>
void append_object(std::string& out, const Message& message);

// Replaces the comma after the last element.
void close_with(std::string& out, char bracket) {
  if (out.back() == ',') out.pop_back();
  out += bracket;
}

template <class T>
void append_value(std::string& out, const Field& field, const T& value) {
  if constexpr (Is<T, bool>) {
    out += value ? "true" : "false";
  } else if constexpr (std::is_enum_v<T>) {
    const auto names = enumerators(value);
    const auto index = static_cast<std::size_t>(value);
    if (index < names.size()) {
      out.append("\"").append(names[index]).append("\"");
    } else {
      out += std::to_string(static_cast<std::int32_t>(value));
    }
  } else if constexpr (Is<T, std::uint32_t>) {
    out += std::to_string(value);
  } else if constexpr (IsNumber<T>) {
    out.append("\"").append(std::to_string(value)).append("\"");
  } else if constexpr (Is<T, std::string>) {
    (field.form == Field::text ? append_json_string : append_base64_string)(out, value);
  } else if constexpr (Is<T, EncodedEvent>) {
    append_object(out, value.decode());
  } else if constexpr (IsRepeated<T>) {
    out += '[';
    for (const auto& element : value) {
      append_value(out, field, element);
      out += ',';
    }
    close_with(out, ']');
  } else {
    append_object(out, value);
  }
}

void append_name(std::string& out, const Field& field) {
  out.append("\"").append(field.name).append("\":");
}

// Defaults are left out.
template <class T>
void append_member(std::string& out, const Field& field, const T& value) {
  if constexpr (IsOptional<T>) {
    if (value) append_member(out, field, *value);
  } else if constexpr (IsChoice<T>) {
    if (const auto* held = std::get_if<typename T::Alternative>(&value.variant)) {
      append_member(out, field, *held);
    }
  } else {
    if constexpr (IsNumber<T>) {
      if (value == T{}) return;
    } else if constexpr (Is<T, std::string> || IsRepeated<T>) {
      if (value.empty()) return;
    }
    const std::size_t start = out.size();
    append_name(out, field);
    append_value(out, field, value);
    out += ',';
    if (field.form == Field::unless_empty && out.ends_with(":{},")) out.resize(start);
  }
}

template <class Message>
void append_object(std::string& out, const Message& message) {
  out += '{';
  fields(message, [&](const Field& field, const auto& value) { append_member(out, field, value); });
  close_with(out, '}');
}

}  // namespace

void append_json(std::string& out, const Request& request) {
  std::visit([&](const auto& message) { append_object(out, message); }, request);
}

void append_json(std::string& out, const Response& response) {
  std::visit([&](const auto& message) { append_object(out, message); }, response);
}

}  // namespace paxledger::etcd
