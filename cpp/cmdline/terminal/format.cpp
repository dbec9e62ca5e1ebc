#include "cmdline/terminal/format.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ctime>

#include "base/time.hpp"
#include "cmdline/terminal/escape.hpp"

namespace paxledger::terminal {

std::string format_table(const Rows& rows) {
  std::vector<std::size_t> widths;
  return format_table(rows, widths);
}

std::string format_table(const Rows& rows, std::vector<std::size_t>& widths) {
  constexpr std::size_t kColumnsMax = 80;
  for (const auto& row : rows) {
    widths.resize(row.size());
    for (std::size_t i = 0; i + 1 < row.size(); ++i) {
      if (const std::size_t own = width(row[i]); own <= kColumnsMax) {
        widths[i] = std::max(widths[i], own);
      }
    }
  }
  std::string text;
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i + 1 < row.size(); ++i) {
      line += row[i] + std::string(widths[i] - std::min(widths[i], width(row[i])) + 2, ' ');
    }
    line += row.back();
    line.erase(line.find_last_not_of(' ') + 1);
    text += line + "\n";
  }
  return text;
}

std::optional<std::string> from_hex(std::string_view hex) {
  if (hex.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  bytes.reserve(hex.size() / 2);
  for (std::size_t i = 0; i < hex.size(); i += 2) {
    unsigned char byte = 0;
    const char* const end = hex.data() + i + 2;
    if (std::from_chars(hex.data() + i, end, byte, 16).ptr != end) return std::nullopt;
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

std::string format_size(std::uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  auto amount = static_cast<double>(bytes);
  const char* unit = "";
  for (const char* next : {"KiB", "MiB", "GiB", "TiB"}) {
    if (amount < 1024) break;
    amount /= 1024;
    unit = next;
  }
  return fmt::format("{:.1f} {}", amount, unit);
}

std::string format_time(std::uint64_t microseconds) {
  return to_utc_text(Timestamp(microseconds));
}

}  // namespace paxledger::terminal
