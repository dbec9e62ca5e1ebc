// The log lines of a node or an etcd front. Only log.cpp includes spdlog, whose templates are slow
// to compile.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace paxledger::logging {

enum class Level : std::uint8_t { trace, info, warning, error, critical };

// Sends all later lines to stderr, through a thread that drops them if stderr does not keep up
// (line_writer.hpp). A broken invariant and an uncaught exception are logged too. `pattern` and
// `lowest_level` are in the syntax of spdlog. Call it once.
void start(const std::string& program, const std::string& pattern, const std::string& lowest_level);
// Waits until all lines are written, unless stderr takes none for two seconds. exit() does that by
// itself. Call it before the process ends in another way.
void flush();
// Counts the lines that did not reach stderr.
[[nodiscard]] std::uint64_t dropped_lines();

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
