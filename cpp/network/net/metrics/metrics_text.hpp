// Writes the text format 0.0.4 of Prometheus, for the /metrics of every program.
//
//   MetricsText text("paxledger_");
//   text.gauge("keys", "Keys in the map.", 512);
//   text.begin_gauge("peer_height", "Height of the peer's newest block.");
//   text.sample({{"peer", "2"}}, 1042);
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace paxledger::net {

struct Histogram {
  // Rising upper bounds in seconds, each with the count of that bucket alone.
  std::vector<std::pair<double, std::uint64_t>> buckets;
  std::uint64_t count = 0;  // of all observations, also those above the last bound
  double seconds = 0;       // their sum
};

// Families appear in the order in which they begin. A sample belongs to the last one.
class MetricsText {
 public:
  // Prometheus refuses a page with a value that is not UTF-8, so pass bytes of a user through
  // printable(). Quotes, backslashes and newlines are escaped here.
  struct Label {
    std::string_view name;
    std::string value;
  };
  using Labels = std::vector<Label>;

  // An integer is written in full, and a flag as 0 or 1.
  struct Number {
    template <std::integral Integer>
    Number(Integer value) : text(std::to_string(+value)) {}
    Number(double value);

    std::string text;
  };

  // `prefix` begins the name of each family.
  explicit MetricsText(std::string_view prefix = {}) : prefix_(prefix) {}

  // Each of these writes a family with one sample.
  void gauge(std::string_view name, std::string_view help, const Number& value);
  void counter(std::string_view name, std::string_view help, const Number& value);

  void begin_gauge(std::string_view name, std::string_view help);
  void begin_counter(std::string_view name, std::string_view help);
  void sample(const Labels& labels, const Number& value);

  void begin_histogram(std::string_view name, std::string_view help);
  void histogram(const Labels& labels, const Histogram& histogram);

  [[nodiscard]] std::string take() { return std::move(text_); }

 private:
  void begin(std::string_view name, std::string_view help, std::string_view type);
  void write_line(std::string_view suffix, const Labels& labels, const Number& value);

  std::string prefix_;
  std::string family_;  // the full name of the last one
  std::string text_;
};

}  // namespace paxledger::net
