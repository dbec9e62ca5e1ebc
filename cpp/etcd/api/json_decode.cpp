#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/bytes.hpp"
#include "base/json/base64.hpp"
#include "base/json/tree.hpp"
#include "etcd/api/codec.hpp"
#include "etcd/api/tables.hpp"

namespace paxledger::etcd {
namespace {

using JsonKind = json::Node::Kind;

// Whether `name` is the field's name, as it is or in lowerCamelCase.
bool names_field(std::string_view name, std::string_view field) {
  if (name == field) return true;
  std::size_t at = 0;
  for (std::size_t i = 0; i < field.size(); ++i, ++at) {
    const char wanted = field[i] == '_' ? static_cast<char>(field[++i] - 'a' + 'A') : field[i];
    if (at == name.size() || name[at] != wanted) return false;
  }
  return at == name.size();
}

template <class T>
bool parse_whole(std::string_view text, T& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc() && end == text.data() + text.size();
}

// Takes 30.0 and 1e3 too, where a double holds them exactly.
template <class Integer>
bool parse_integer(std::string_view text, Integer& value) {
  if (parse_whole(text, value)) return true;
  double real = 0;
  return parse_whole(text, real) && std::abs(real) < 0x1p53 && real == std::trunc(real) &&
         parse_whole(std::to_string(static_cast<std::int64_t>(real)), value);
}

class JsonDecoder {
 public:
  explicit JsonDecoder(std::string_view text) : text_(text) {}

  std::size_t elements = 0;
  bool is_too_complex = false;
  std::string error;

  template <class Message>
  void read_object(json::Node& json, Message& message) {
    if (json.kind != JsonKind::object) return unexpected(json);
    if (++depth_ > kDepthMax) is_too_complex = true;
    fields(message, [&](const Field& field, auto&& member) {
      if (json::Node* value = find(json, field)) read(*value, field, member);
    });
    --depth_;
  }

 private:
  [[nodiscard]] bool has_failed() const { return is_too_complex || !error.empty(); }

  json::Node* find(json::Node& object, const Field& field) {
    json::Node* found = nullptr;
    for (json::Node& child : object.children) {
      if (child.kind == JsonKind::null || !names_field(child.name, field.name)) continue;
      if (found != nullptr) fail(child, "duplicate field \"" + child.name + '"');
      found = &child;
    }
    return has_failed() ? nullptr : found;
  }

  template <class T>
  void read(json::Node& json, const Field& field, T& member) {
    const bool is_string = json.kind == JsonKind::string;
    if constexpr (Is<T, bool>) {
      if (json.kind != JsonKind::boolean) return invalid(json, field, "bool");
      member = json.source == "true";
    } else if constexpr (std::is_enum_v<T>) {
      const auto names = enumerators(member);
      const auto name = std::find(names.begin(), names.end(), json.string);
      auto number = static_cast<std::int32_t>(name - names.begin());
      if (name == names.end() && !parse_integer(json.source, number)) invalid(json, field, "enum");
      member = static_cast<T>(number);
    } else if constexpr (IsNumber<T>) {
      if (!parse_integer(is_string ? json.string : json.source, member)) {
        invalid(json, field, std::is_signed_v<T> ? "int64" : "uint64");
      }
    } else if constexpr (Is<T, std::string>) {
      read_string(json, field, member);
    } else if constexpr (IsRepeated<T>) {
      if (json.kind != JsonKind::array) return unexpected(json);
      elements += json.children.size();
      if (elements > kElementsMax) is_too_complex = true;
      for (json::Node& child : json.children) {
        if (!has_failed()) read(child, field, member.emplace_back());
      }
    } else if constexpr (IsOptional<T>) {
      read_object(json, member.emplace());
    } else if constexpr (IsChoice<T>) {
      if (member.variant.index() != 0) return fail(json, "a second field of a oneof: " + json.name);
      read_object(json, member.variant.template emplace<typename T::Alternative>());
    } else {
      read_object(json, member);
    }
  }

  void read_string(json::Node& json, const Field& field, std::string& member) {
    const bool is_text = field.form == Field::text;
    std::optional<std::string> value;
    if (json.kind == JsonKind::string) {
      value = is_text ? std::move(json.string) : paxledger::json::from_any_base64(json.string);
    }
    if (!value) return invalid(json, field, is_text ? "string" : "bytes");
    member = *std::move(value);
  }

  void unexpected(const json::Node& json) {
    fail(json, "unexpected token " + printable(json.source));
  }

  void invalid(const json::Node& json, const Field& field, std::string_view type) {
    fail(json, "invalid value for " + std::string(type) + " field " + std::string(field.name) +
                   ": " + printable(json.source));
  }

  void fail(const json::Node& json, const std::string& what) {
    if (has_failed()) return;
    const std::string_view before(text_.data(), json.source.data());
    const auto line = std::count(before.begin(), before.end(), '\n') + 1;
    const std::size_t column = before.size() - (before.rfind('\n') + 1) + 1;
    error = "(line " + std::to_string(line) + ':' + std::to_string(column) + "): " + what;
  }

  std::string_view text_;
  std::size_t depth_ = 0;
};

}  // namespace

Decoded decode_json(std::string_view text, Request& request) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return {};
  // A repeated field adds a level, and an element has some fields.
  json::Tree json = json::parse_tree(text, 8 * kElementsMax, 2 * kDepthMax);
  if (json.is_too_complex) return {too_complex(request)};
  if (!json.error.empty()) return {{Code::invalid_argument, "proto: " + json.error}};

  JsonDecoder decoder(text);
  std::visit([&](auto& message) { decoder.read_object(json.root, message); }, request);
  if (decoder.is_too_complex) return {too_complex(request)};
  if (!decoder.error.empty()) return {{Code::invalid_argument, "proto: " + decoder.error}};
  return {{}, decoder.elements};
}

}  // namespace paxledger::etcd
