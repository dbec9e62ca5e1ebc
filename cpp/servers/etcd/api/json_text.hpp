// JSON as text: a parser with limits, and the two forms of strings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::etcd {

struct JsonValue {
  enum class Kind : std::uint8_t { null, boolean, number, string, array, object };
  Kind kind = Kind::null;
  std::string_view source;  // its text in the input; of an array or object, the opening bracket
  std::string name;         // if it is a member of an object
  std::string string;       // without escapes
  std::vector<JsonValue> children;
};

struct ParsedJson {
  JsonValue root;
  bool is_too_complex = false;
  std::string error;  // of the syntax
};

[[nodiscard]] ParsedJson parse_json(std::string_view text, std::size_t values_max,
                                    std::size_t depth_max);

// Appends the text in quotes. Bytes that are not UTF-8 become U+FFFD.
void append_json_string(std::string& out, std::string_view text);

// Appends the bytes in quotes, with the standard alphabet and padding.
void append_base64_string(std::string& out, std::string_view bytes);

// Takes both alphabets, with or without padding and line breaks.
[[nodiscard]] std::optional<std::string> from_any_base64(std::string_view text);

}  // namespace paxledger::etcd
