// Tables, sizes and times for people.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace paxledger::terminal {

inline constexpr std::size_t kHashDigits = 12;  // of a block's hash in a table

// Aligned columns. The first row has the titles; every row has as many cells. Precondition: cells
// are safe to print (cmdline/terminal/escape.hpp). A cell of more than 80 columns widens only its
// own row.
using Rows = std::vector<std::vector<std::string>>;
[[nodiscard]] std::string format_table(const Rows& rows);
// The next rows of a long table. `widths` grow as needed.
[[nodiscard]] std::string format_table(const Rows& rows, std::vector<std::size_t>& widths);

// The reverse of to_hex(); nothing for other text.
[[nodiscard]] std::optional<std::string> from_hex(std::string_view hex);

// "950 B", "12.3 KiB", "4.0 MiB".
[[nodiscard]] std::string format_size(std::uint64_t bytes);
// Microseconds since 1970 as "2026-01-31T12:00:00.123456Z".
[[nodiscard]] std::string format_time(std::uint64_t microseconds);

}  // namespace paxledger::terminal
