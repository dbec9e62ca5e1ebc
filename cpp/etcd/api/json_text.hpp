// Writes the two forms of strings in JSON: text, and bytes in base64.
#pragma once

#include <string>
#include <string_view>

namespace paxledger::etcd {

// Appends the text in quotes. Bytes that are not UTF-8 become U+FFFD.
void append_json_string(std::string& out, std::string_view text);

// Appends the bytes in quotes, with the standard alphabet and padding.
void append_base64_string(std::string& out, std::string_view bytes);

}  // namespace paxledger::etcd
