// JSON has only text, so bytes are written in base64, with the standard alphabet and padding.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace paxledger::json {

[[nodiscard]] std::string to_base64(std::string_view bytes);

// Returns nothing if the text has any other character, or lacks its padding.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

}  // namespace paxledger::json
