// JSON has only text, so bytes are written in base64, with the standard alphabet and padding.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace paxledger::json {

[[nodiscard]] std::string to_base64(std::string_view bytes);

// Returns nothing for a text that to_base64() cannot return.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

// Takes either alphabet, with or without padding and line breaks, as the JSON of protobuf does.
[[nodiscard]] std::optional<std::string> from_any_base64(std::string_view text);

}  // namespace paxledger::json
