// Text as people type it. base/os/text_file.hpp decodes files.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace paxledger {

// Without spaces, tabs, line ends and no-break spaces at both ends.
[[nodiscard]] std::string_view trimmed(std::string_view text);
// The same at the end alone.
[[nodiscard]] std::string_view trimmed_end(std::string_view text);

// The parts between the separators, empty ones too. An empty text has one part.
[[nodiscard]] std::vector<std::string> split(std::string_view text, char separator);

// Removes the text up to the first separator, or all, and returns it without the separator.
std::string_view take_until(std::string_view& text, char separator);

// Only A to Z change.
[[nodiscard]] std::string lower_ascii(std::string_view text);

// Quoted, if needed, so that a shell reads it back as one word.
[[nodiscard]] std::string shell_word(std::string_view text);

}  // namespace paxledger
