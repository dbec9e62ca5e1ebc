// What the loads in C++ share: options, numbered messages, and the steps of bench/native_load.py.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <fstream>
#include <functional>
#include <iostream>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace paxledger::bench {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr std::size_t kMessageBytes = 256;
constexpr std::size_t kNumberBytes = 8;
constexpr std::chrono::seconds kPatience(60);  // A load fails if nothing arrives for this long.

// Ends the process from any thread, while the others may still wait for a message.
[[noreturn]] inline void fail(const std::string& problem) {
  std::cerr << "the load has failed: " << problem << "\n";
  std::_Exit(1);
}

// The words of the form --name=value.
class Options {
 public:
  explicit Options(std::vector<std::string> words) : words_(std::move(words)) {}

  [[nodiscard]] bool has(const std::string& name) const {
    const std::string prefix = "--" + name + "=";
    return std::ranges::any_of(words_,
                               [&](const std::string& word) { return word.starts_with(prefix); });
  }

  [[nodiscard]] std::string text(const std::string& name) const {
    const std::string prefix = "--" + name + "=";
    for (const std::string& word : words_) {
      if (word.starts_with(prefix)) return word.substr(prefix.size());
    }
    fail("expected " + prefix + "VALUE");
  }

  [[nodiscard]] std::uint64_t number(const std::string& name) const {
    return std::stoull(text(name));
  }

 private:
  std::vector<std::string> words_;
};

// Overwrites the start of a message with its number, most significant byte first.
inline std::string numbered(std::uint64_t number,
                            std::string message = std::string(kMessageBytes, 'v')) {
  for (std::size_t i = kNumberBytes; i > 0; --i, number >>= 8U)
    message[i - 1] = static_cast<char>(number & 0xFFU);
  return message;
}

// Cuts messages of --bytes from the file --contents, one after the other.
class Contents {
 public:
  explicit Contents(const Options& options) : size_(options.number("bytes")) {
    std::ifstream file(options.text("contents"), std::ios::binary);
    bytes_.assign(std::istreambuf_iterator<char>(file), {});
    if (bytes_.size() <= size_) fail("the contents are shorter than a message");
  }

  [[nodiscard]] std::string message(std::uint64_t number) const {
    return numbered(number, bytes_.substr(number * size_ % (bytes_.size() - size_), size_));
  }

 private:
  std::size_t size_;
  std::string bytes_;
};

inline std::uint64_t number_of(std::string_view message, std::size_t size = kMessageBytes) {
  if (message.size() != size) fail("a message has " + std::to_string(message.size()) + " bytes");
  std::uint64_t number = 0;
  for (const char byte : message.substr(0, kNumberBytes))
    number = (number << 8U) | static_cast<unsigned char>(byte);
  return number;
}

// Checks that the messages 1, 2, 3, … arrive once each, and in their order.
class Sequence {
 public:
  Sequence() = default;
  explicit Sequence(std::size_t size) : size_(size) {}

  void add(std::string_view message) {
    const std::uint64_t number = number_of(message, size_);
    if (number != last_ + 1)
      fail("message " + std::to_string(number) + " came after " + std::to_string(last_));
    last_ = number;
  }

  [[nodiscard]] std::uint64_t last() const { return last_; }

 private:
  std::size_t size_ = kMessageBytes;
  std::uint64_t last_ = 0;
};

inline void await_turn() {
  std::cout << "ready\n" << std::flush;
  std::string line;
  if (!std::getline(std::cin, line)) fail("the input has ended");
}

// Waits for its turn, does the work, and prints the seconds that it took.
inline void step(const std::function<void()>& work) {
  await_turn();
  const auto began = Clock::now();
  work();
  std::cout << Seconds(Clock::now() - began).count() << "\n" << std::flush;
}

// Waits for its turn, does the work, and prints the count that it returns.
inline void counted_step(const std::function<std::uint64_t()>& work) {
  await_turn();
  std::cout << work() << "\n" << std::flush;
}

// Passes the messages 1, 2, 3, … to a blocking call: --warm-up of them, and in a step --messages.
inline void one_by_one(const Options& options,
                       const std::function<void(const std::string&)>& call) {
  std::uint64_t number = 0;
  const auto repeat = [&](std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) call(numbered(++number));
  };
  repeat(options.number("warm-up"));
  step([&] { repeat(options.number("messages")); });
}

using Loads = std::map<std::string, void (*)(const Options&)>;

// Runs the load that the first word names.
inline void run(const Loads& loads, const std::vector<std::string>& words) {
  const auto load = words.empty() ? loads.end() : loads.find(words.front());
  if (load == loads.end()) fail("expected the name of a load");
  try {
    load->second(Options(words));
  } catch (const std::exception& error) {
    fail(error.what());
  }
}

}  // namespace paxledger::bench
