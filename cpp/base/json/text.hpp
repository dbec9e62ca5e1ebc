// Converts between JSON values and text. Use these functions instead of the members `parse` and
// `dump`, which compile the library's parser and serializer again in each module that calls them.
//
// `Value` is nlohmann::json, which sorts the members of an object, or nlohmann::ordered_json.
#pragma once

#include <string>
#include <string_view>

namespace paxledger::json {

// Returns a value with is_discarded() if the text is malformed.
template <class Value>
[[nodiscard]] Value parse(std::string_view text);

// Throws Value::exception, which says where the text is malformed.
template <class Value>
[[nodiscard]] Value parse_or_throw(std::string_view text);

// Returns one line, unless `indent` is given. Bytes that are not UTF-8 become U+FFFD.
template <class Value>
[[nodiscard]] std::string to_text(const Value& value, int indent = -1);

// Returns the text as a string of JSON. Bytes that are not UTF-8 become U+FFFD.
[[nodiscard]] std::string quoted(std::string_view text);

}  // namespace paxledger::json
