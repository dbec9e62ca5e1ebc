#include "terminal/format.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <ctime>

#include "terminal/escape.hpp"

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
  const auto seconds = static_cast<std::time_t>(microseconds / 1'000'000);
  return fmt::format("{:%FT%T}.{:06}Z", fmt::gmtime(seconds), microseconds % 1'000'000);
}

std::optional<std::uint64_t> parse_time(const std::string& text) {
  namespace chrono = std::chrono;
  std::string_view rest = text;
  bool is_valid = true;
  const auto takes = [&rest](std::string_view any) {
    const bool is_next = !rest.empty() && any.find(rest.front()) != std::string_view::npos;
    if (is_next) rest.remove_prefix(1);
    return is_next;
  };
  const auto number = [&](std::size_t digits, int most) {
    int value = 0;
    for (; digits > 0 && is_valid; --digits) {
      value = 10 * value + (rest.empty() ? 0 : rest.front() - '0');
      is_valid = takes("0123456789");
    }
    is_valid = is_valid && value <= most;
    return value;
  };
  const auto after = [&](std::string_view separator, int most) {
    is_valid = is_valid && takes(separator);
    return number(2, most);
  };
  const chrono::year_month_day date{chrono::year(number(4, 9999)),
                                    chrono::month(static_cast<unsigned>(after("-", 12))),
                                    chrono::day(static_cast<unsigned>(after("-", 31)))};
  chrono::microseconds time = chrono::sys_days(date).time_since_epoch();
  if (takes("T ")) {
    time += chrono::hours(number(2, 23));
    time += chrono::minutes(after(":", 59));
    if (takes(":")) {
      time += chrono::seconds(number(2, 59));
      const bool has_fraction = takes(".");
      if (!has_fraction) time += chrono::microseconds(999'999);
      for (int unit = 100'000; has_fraction && rest.find_first_of("0123456789") == 0; unit /= 10) {
        time += chrono::microseconds(unit * number(1, 9));
      }
    }
    const int sign = rest.starts_with('-') ? -1 : 1;
    if (!takes("Z") && takes("+-")) {
      time -= sign * chrono::hours(number(2, 23));
      time -= sign * chrono::minutes(after(":", 59));
    }
  }
  if (!is_valid || !rest.empty() || !date.ok()) return std::nullopt;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(time.count(), 0));
}

}  // namespace paxledger::terminal
