#include "base/logging/log.hpp"

#include <spdlog/details/os.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <cstdlib>
#include <exception>
#include <mutex>
#include <utility>

#include "base/invariant.hpp"
#include "base/logging/line_writer.hpp"

namespace paxledger::logging {
namespace {

constexpr std::chrono::seconds kFlushTimeout{2};

// start() sets these. They are never destroyed, because a write may hang until the process ends.
LineWriter* writer = nullptr;
spdlog::logger* logger = nullptr;

spdlog::level::level_enum to_spdlog(Level level) {
  switch (level) {
    case Level::trace:
      return spdlog::level::trace;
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

std::string_view color_of(spdlog::level::level_enum level) {
  if (level == spdlog::level::trace) return "\033[36m";
  if (level == spdlog::level::info) return "\033[32m";
  if (level == spdlog::level::warn) return "\033[33m\033[1m";
  return level == spdlog::level::err ? "\033[31m\033[1m" : "\033[1m\033[41m";
}

// Formats a line in the caller's thread, and passes it to the writer.
class WriterSink final : public spdlog::sinks::base_sink<std::mutex> {
 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t formatted;
    formatter_->format(message, formatted);
    std::string line(formatted.data(), formatted.size());
    if (has_colors_ && message.color_range_end > message.color_range_start) {
      line.insert(message.color_range_end, "\033[m");
      line.insert(message.color_range_start, color_of(message.level));
    }
    const bool is_fatal = message.level == spdlog::level::critical;
    writer->write(std::move(line), is_fatal ? LineWriter::Kind::fatal : LineWriter::Kind::ordinary);
  }
  void flush_() override {}

 private:
  const bool has_colors_ = ::isatty(STDERR_FILENO) == 1 && spdlog::details::os::is_color_terminal();
};

// The usual handlers write to stderr themselves. They would overtake the lines that wait, and could
// hang instead of ending the process. No log level hides this line.
[[noreturn]] void abort_with(std::string_view reason) {
  writer->write(fmt::format("paxledger: {}\n", reason), LineWriter::Kind::fatal);
  flush();
  std::abort();
}

void on_broken_invariant(std::string_view what, std::source_location where) {
  abort_with(fmt::format("invariant broken at {}:{}: {}", where.file_name(), where.line(), what));
}

void on_terminate() {
  try {
    if (const std::exception_ptr thrown = std::current_exception()) std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    abort_with(fmt::format("terminate called after an exception: {}", error.what()));
  } catch (...) {
    abort_with("terminate called after an unknown exception");
  }
  abort_with("terminate called");
}

}  // namespace

void start(const std::string& program, const std::string& pattern,
           const std::string& lowest_level) {
  invariant(writer == nullptr, "the log starts once");
  writer = new LineWriter(STDERR_FILENO, [](std::uint64_t count) {
    warn("dropped {} log lines, because standard error did not take them", count);
  });
  logger = new spdlog::logger(program, std::make_shared<WriterSink>());
  logger->set_pattern(pattern);
  logger->set_level(spdlog::level::from_str(lowest_level));
  set_invariant_handler(on_broken_invariant);
  std::set_terminate(on_terminate);
  std::atexit(flush);
}

void flush() {
  if (writer != nullptr) writer->flush(kFlushTimeout);
}

std::uint64_t dropped_lines() {
  return writer == nullptr ? 0 : writer->dropped();
}

void write(Level level, std::string_view line) {
  spdlog::logger& target = logger == nullptr ? *spdlog::default_logger_raw() : *logger;
  target.log(to_spdlog(level), spdlog::string_view_t(line));
}

void write_formatted(Level level, fmt::string_view format, fmt::format_args values) {
  write(level, fmt::vformat(format, values));
}

}  // namespace paxledger::logging
