#include "logging/log.hpp"

#include <spdlog/sinks/stdout_color_sinks.h>
#include <spdlog/spdlog.h>

#include <utility>

namespace paxledger::logging {
namespace {

spdlog::level::level_enum to_spdlog(Level level) {
  switch (level) {
    case Level::info:
      return spdlog::level::info;
    case Level::warning:
      return spdlog::level::warn;
    case Level::error:
      return spdlog::level::err;
    case Level::critical:
      break;
  }
  return spdlog::level::critical;
}

}  // namespace

void start(const std::string& program, const std::string& pattern,
           const std::string& lowest_level) {
  auto logger = spdlog::stderr_color_mt(program);
  logger->set_pattern(pattern);
  logger->set_level(spdlog::level::from_str(lowest_level));
  logger->flush_on(spdlog::level::trace);
  spdlog::set_default_logger(std::move(logger));
}

void flush() {
  spdlog::default_logger_raw()->flush();
}

void write(Level level, std::string_view line) {
  spdlog::default_logger_raw()->log(to_spdlog(level), spdlog::string_view_t(line));
}

void write_formatted(Level level, fmt::string_view format, fmt::format_args values) {
  write(level, fmt::vformat(format, values));
}

}  // namespace paxledger::logging
