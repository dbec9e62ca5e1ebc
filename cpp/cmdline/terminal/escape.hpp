// Untrusted bytes as text that is safe to print on a terminal.
//
// Printable UTF-8 stays as it is. Everything else is escaped, so that no key, value or file name
// can move the cursor, change colours or reverse the direction of text:
//
//   \n \r \t \\   as in C
//   \xNN          other control characters, and bytes that are not UTF-8
//   \u{N}         invisible and unassigned characters
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace paxledger::terminal {

[[nodiscard]] std::string escape(std::string_view bytes);

// As escape(), but cut after `columns` terminal columns. Cut text ends with the size of all
// bytes: "lorem ips… (12.3 KiB)".
[[nodiscard]] std::string shorten(std::string_view bytes, std::size_t columns = 48);

// As escape(), but keeps newlines, tabs and backslashes.
[[nodiscard]] std::string escape_message(std::string_view text);

// How many columns of a terminal escaped text takes.
[[nodiscard]] std::size_t width(std::string_view text);

}  // namespace paxledger::terminal
