#include "network/net/metrics/metrics_text.hpp"

#include <fmt/format.h>

#include "base/invariant.hpp"

namespace paxledger::net {
namespace {

std::string escaped_label(std::string_view value) {
  std::string text;
  for (const char sign : value) {
    if (sign == '\\' || sign == '"' || sign == '\n') text.push_back('\\');
    text.push_back(sign == '\n' ? 'n' : sign);
  }
  return text;
}

}  // namespace

MetricsText::Number::Number(double value) : text(fmt::format("{}", value)) {}

void MetricsText::gauge(std::string_view name, std::string_view help, const Number& value) {
  begin_gauge(name, help);
  sample({}, value);
}

void MetricsText::counter(std::string_view name, std::string_view help, const Number& value) {
  begin_counter(name, help);
  sample({}, value);
}

void MetricsText::begin_gauge(std::string_view name, std::string_view help) {
  begin(name, help, "gauge");
}

void MetricsText::begin_counter(std::string_view name, std::string_view help) {
  begin(name, help, "counter");
}

void MetricsText::sample(const Labels& labels, const Number& value) {
  write_line("", labels, value);
}

void MetricsText::begin_histogram(std::string_view name, std::string_view help) {
  begin(name, help, "histogram");
}

void MetricsText::histogram(const Labels& labels, const Histogram& histogram) {
  Labels of_bucket = labels;
  std::string& bound_text = of_bucket.emplace_back(Label{"le", ""}).value;
  std::uint64_t below = 0;
  for (const auto& [bound, count] : histogram.buckets) {
    below += count;
    bound_text = fmt::format("{:g}", bound);
    write_line("_bucket", of_bucket, below);
  }
  bound_text = "+Inf";
  write_line("_bucket", of_bucket, histogram.count);
  write_line("_sum", labels, histogram.seconds);
  write_line("_count", labels, histogram.count);
}

void MetricsText::begin(std::string_view name, std::string_view help, std::string_view type) {
  family_ = prefix_ + std::string(name);
  text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", family_, help, type);
}

void MetricsText::write_line(std::string_view suffix, const Labels& labels, const Number& value) {
  invariant(!family_.empty(), "a sample belongs to a family");
  text_.append(family_).append(suffix);
  char separator = '{';
  for (const Label& label : labels) {
    text_ += fmt::format("{}{}=\"{}\"", std::exchange(separator, ','), label.name,
                         escaped_label(label.value));
  }
  text_.append(labels.empty() ? " " : "} ").append(value.text).append("\n");
}

}  // namespace paxledger::net
