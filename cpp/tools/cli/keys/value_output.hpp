// How commands print stored bytes. A terminal gets escapes, and a file or a pipe gets the bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace paxledger::cli {

// Prints a value that is the whole output. Text that lacks a final newline gets one.
void print_value(std::string_view value);

// Returns the text for a value that is a part of a line. Returns nothing if the output gets bytes,
// and the value has one of the separators.
[[nodiscard]] std::optional<std::string> field_text(std::string_view value,
                                                    std::string_view separators = "\n");

}  // namespace paxledger::cli
