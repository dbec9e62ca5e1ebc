// The log lines of a node. Only log.cpp includes spdlog, whose templates are slow to compile.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace paxledger::logging {

enum class Level : std::uint8_t { info, warning, error, critical };

// Sends all later lines to stderr. `pattern` and `lowest_level` are in the syntax of spdlog.
void start(const std::string& program, const std::string& pattern, const std::string& lowest_level);
// Flushes the log. Call it before the process ends without running destructors.
void flush();

void write(Level level, std::string_view line);
void write_formatted(Level level, fmt::string_view format, fmt::format_args values);

template <class... Values>
void info(fmt::format_string<const Values&...> format, const Values&... values) {
  write_formatted(Level::info, format, fmt::make_format_args(values...));
}

template <class... Values>
void warn(fmt::format_string<const Values&...> format, const Values&... values) {
  write_formatted(Level::warning, format, fmt::make_format_args(values...));
}

template <class... Values>
void error(fmt::format_string<const Values&...> format, const Values&... values) {
  write_formatted(Level::error, format, fmt::make_format_args(values...));
}

template <class... Values>
void critical(fmt::format_string<const Values&...> format, const Values&... values) {
  write_formatted(Level::critical, format, fmt::make_format_args(values...));
}

}  // namespace paxledger::logging
