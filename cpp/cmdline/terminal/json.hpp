// JSON that is printed or read from nodes.
//
// Keys and values are bytes, but JSON has text only. Bytes that are UTF-8 are a string under their
// name; other bytes are base64 under NAME_base64.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/json/base64.hpp"
#include "base/json/numbers.hpp"
#include "base/result.hpp"

namespace paxledger::terminal {

using Json = nlohmann::ordered_json;

using json::to_base64;

void set_bytes(Json& json, const std::string& name, std::string_view bytes);

// The reverse. Errors: bad_request (missing, of another type, or not base64).
[[nodiscard]] Result<std::string> need_bytes(const Json& json, const std::string& name);

// One line. Bytes that are not UTF-8 become U+FFFD.
[[nodiscard]] std::string dump(const Json& json);

// The JSON that a node answered; not an object if it is malformed.
[[nodiscard]] Json parse(std::string_view text);

// json[name], or `otherwise` if it is missing, has another type or is out of range: nodes of other
// versions may answer more or less.
template <class Value>
[[nodiscard]] Value get_or(const Json& json, const char* name, Value otherwise) {
  const auto found = json.is_object() ? json.find(name) : json.end();
  if (found == json.end()) return otherwise;
  if constexpr (std::is_same_v<Value, std::string>) {
    return found->is_string() ? found->template get<std::string>() : otherwise;
  } else if constexpr (std::is_same_v<Value, bool>) {
    return found->is_boolean() ? found->template get<bool>() : otherwise;
  } else if constexpr (std::is_same_v<Value, double>) {
    return found->is_number() ? found->template get<double>() : otherwise;
  } else {
    return json::to_unsigned<Value>(*found).value_or(otherwise);
  }
}

}  // namespace paxledger::terminal
