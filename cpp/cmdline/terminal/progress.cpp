#include "cmdline/terminal/progress.hpp"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <thread>
#include <utility>

#include "cmdline/terminal/escape.hpp"

namespace paxledger::terminal {
namespace {

constexpr std::string_view kEraseLine = "\r\033[K";

class ProgressLine {
 public:
  void show(std::string text) {
    const std::lock_guard lock(mutex_);
    text_ = std::move(text);
    if (ticker_.joinable()) return;
    began_ = std::chrono::steady_clock::now();
    draw();
    ticker_ = std::jthread([this](const std::stop_token& stop) {
      std::unique_lock held(mutex_);
      const auto has_ended = [&] { return stop.stop_requested(); };
      while (!tick_.wait_for(held, stop, std::chrono::milliseconds(200), has_ended)) draw();
    });
  }

  void end() {
    std::jthread ticker;  // is joined after the mutex is released
    const std::lock_guard lock(mutex_);
    ticker = std::move(ticker_);
    if (ticker.request_stop()) std::cerr << kEraseLine;
  }

  void say(const std::string& line) {
    const std::lock_guard lock(mutex_);
    std::cerr << (ticker_.joinable() ? kEraseLine : "") << line;
  }

 private:
  // A line that wraps could not be erased.
  void draw() const {
    constexpr std::size_t kReservedColumns = 12;  // for the seconds
    winsize window{};
    ::ioctl(STDERR_FILENO, TIOCGWINSZ, &window);
    const std::size_t columns = window.ws_col > kReservedColumns ? window.ws_col : 80;
    std::string text = shorten(text_, columns - kReservedColumns);
    if (text != escape(text_)) text.erase(text.rfind(" ("));
    const auto seconds = (std::chrono::steady_clock::now() - began_) / std::chrono::seconds(1);
    std::cerr << fmt::format("{}{} ({} s)", kEraseLine, text, seconds);
  }

  std::mutex mutex_;
  std::condition_variable_any tick_;
  std::string text_;
  std::chrono::steady_clock::time_point began_;
  std::jthread ticker_;
};

ProgressLine& progress_line() {
  static ProgressLine line;
  return line;
}

}  // namespace

bool is_progress_shown() {
  static const bool is_shown = [] {
    const char* const terminal = std::getenv("TERM");
    return ::isatty(STDERR_FILENO) == 1 &&
           (terminal == nullptr || std::string_view(terminal) != "dumb");
  }();
  return is_shown;
}

void show_progress(std::string text) {
  if (is_progress_shown()) progress_line().show(std::move(text));
}

void end_progress() {
  progress_line().end();
}

void say(std::string_view message) {
  progress_line().say(escape_message(message) + "\n");
}

}  // namespace paxledger::terminal
