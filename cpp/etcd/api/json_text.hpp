// Writes and reads the two forms of strings in JSON: text, and bytes in base64.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace paxledger::etcd {

// Appends the text in quotes. Bytes that are not UTF-8 become U+FFFD.
void append_json_string(std::string& out, std::string_view text);

// Appends the bytes in quotes, with the standard alphabet and padding.
void append_base64_string(std::string& out, std::string_view bytes);

// Takes both alphabets, with or without padding and line breaks.
[[nodiscard]] std::optional<std::string> from_any_base64(std::string_view text);

}  // namespace paxledger::etcd
