#include "cmdline/arguments/option.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <concepts>
#include <filesystem>
#include <limits>
#include <utility>

#include "base/os/input_file.hpp"
#include "base/text.hpp"
#include "cmdline/arguments/words.hpp"
#include "network/config/quantities.hpp"
#include "network/config/typed_path.hpp"

namespace paxledger::arguments {
namespace {

std::string number_text(double number) {
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), number,
                                     std::chars_format::general, 15);
  return {digits.data(), written.ptr};
}

template <std::integral Number>
std::string read_number(const std::string& text, Number& number) {
  std::string_view digits = trimmed(text);
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const bool is_hexadecimal = digits.starts_with("0x") || digits.starts_with("0X");
  if (is_hexadecimal) digits.remove_prefix(2);
  const char* const last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, number, is_hexadecimal ? 16 : 10);
  if (error == std::errc::result_out_of_range) return "'" + text + "' is too large";
  if (error == std::errc() && end == last) return {};
  return "found '" + text + "', expected a whole number without " +
         (std::is_signed_v<Number> ? "separators" : "a sign or separators");
}

std::string read_number(const std::string& text, double& number) {
  std::string_view digits = trimmed(text);
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const char* const last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, number);
  if (error == std::errc() && end == last && std::isfinite(number)) return {};
  return "found '" + text + "', expected a number such as 0.5, with a point";
}

// Visits a Target, and stores the text there. Returns what is wrong, or an empty string.
struct StoreValue {
  const Option& option;
  const std::string& text;

  std::string operator()(std::monostate) const { return {}; }
  std::string operator()(bool* flag) const {
    *flag = (text == "true") != option.is_negated;
    return {};
  }
  std::string operator()(std::string* value) const {
    *value = text;
    return {};
  }
  std::string operator()(Duration* value) const {
    const auto duration = config::parse_duration_or_seconds(text);
    if (!duration) return duration.error().message;
    *value = *duration;
    return {};
  }
  template <class Number>
  std::string operator()(Number* value) const {
    std::string problem = read_number(text, *value);
    if (!problem.empty()) return problem;
    const auto number = static_cast<double>(*value);
    if (number >= option.minimum.value_or(number) && number <= option.maximum.value_or(number))
      return {};
    return "found '" + text + "', expected " + range_text(option);
  }
  template <class Value>
  std::string operator()(std::optional<Value>* value) const {
    return (*this)(&value->emplace());
  }
  template <class Value>
  std::string operator()(std::vector<Value>* values) const {
    return (*this)(&values->emplace_back());
  }
};

// Visits a Target, and notes its type and default. Zero and the largest value mean "not set".
struct DescribeTarget {
  Option& option;

  void operator()(std::monostate) const { option.type = "TEXT"; }
  void operator()(bool*) const {}
  void operator()(std::string* value) const {
    option.type = "TEXT";
    option.default_text = *value;
  }
  void operator()(Duration* value) const {
    option.type = "DURATION";
    if (*value > Duration::zero() && *value < Duration::max())
      option.default_text = config::format_duration(*value);
  }
  template <class Number>
  void operator()(Number* value) const {
    option.type = std::is_signed_v<Number> ? "INT" : "UINT";
    if (std::is_floating_point_v<Number>) option.type = "FLOAT";
    if (*value != 0 && *value != std::numeric_limits<Number>::max())
      option.default_text = number_text(static_cast<double>(*value));
  }
  template <class Value>
  void operator()(std::optional<Value>*) const {
    Value none{};
    (*this)(&none);
  }
  template <class Value>
  void operator()(std::vector<Value>*) const {
    Value none{};
    (*this)(&none);
    option.is_list = true;
  }
};

// `dash` replaces the path "-". If it is empty, that path is refused.
Option::Check path_check(bool is_option, std::string_view dash) {
  return [is_option, dash](std::string& text) -> std::string {
    if (text == "-" && dash.empty()) return "needs a path, and cannot use a pipe";
    if (is_option && text.starts_with("--"))
      return "found " + text + ", expected a path; write ./" + text + " if it is one";
    if (text == "-") text = dash;
    // A shell leaves the tilde of --file=~/x alone.
    std::error_code unknown;
    if (text.starts_with("~/") && !std::filesystem::exists("~", unknown)) {
      const auto path = config::expand_home(text);
      if (!path) return path.error().message;
      text = *path;
    }
    return {};
  };
}

std::string multiply_by_unit(std::string& text) {
  std::string digits = lower_ascii(trimmed(text));
  if (digits.ends_with('b')) digits.pop_back();
  std::size_t shift = 0;
  const std::size_t unit = digits.find_first_of("kmgt");
  if (unit != std::string::npos && (unit + 1 == digits.size() || digits.substr(unit + 1) == "i")) {
    shift = 10 * (1 + std::string_view("kmgt").find(digits[unit]));
    digits.resize(unit);
  }
  std::uint64_t number = 0;
  if (!read_number(digits, number).empty())
    return "found '" + text + "', expected a size such as 256 or 4KiB";
  if (number > UINT64_MAX >> shift) return "'" + text + "' is too large";
  text = std::to_string(number << shift);
  return {};
}

}  // namespace

Option::Option(std::string_view spellings, Target variable, std::string_view text)
    : names(split(spellings, ',')), target(variable), help(text) {
  std::visit(DescribeTarget{*this}, target);
}

Option& Option::required() {
  is_required = true;
  return *this;
}

Option& Option::hidden() {
  is_hidden = true;
  return *this;
}

Option& Option::may_be_empty() {
  allows_empty = true;
  return *this;
}

Option& Option::negated() {
  is_negated = true;
  return *this;
}

Option& Option::comma_separated() {
  has_commas = true;
  return *this;
}

Option& Option::shown_as(std::string_view value_name) {
  type = value_name;
  return *this;
}

Option& Option::one_of(Names values) {
  for (const std::string_view value : values) choices.emplace_back(value);
  return *this;
}

Option& Option::between(double lowest, double highest) {
  minimum = lowest;
  maximum = highest;
  return *this;
}

Option& Option::positive() {
  minimum = 1;
  return *this;
}

Option& Option::excludes(Names others) {
  for (const std::string_view other : others) excluded.emplace_back(other);
  return *this;
}

Option& Option::needs(std::string_view other) {
  needed.emplace_back(other);
  return *this;
}

Option& Option::check(Check rule) {
  checks.push_back(std::move(rule));
  return *this;
}

Option& Option::path() {
  return shown_as("PATH").check(path_check(has_dashes(), {}));
}

Option& Option::input() {
  stream = Stream::input;
  return shown_as("FILE").check(path_check(has_dashes(), os::kStandardInput));
}

Option& Option::output() {
  stream = Stream::output;
  return shown_as("FILE").check(path_check(has_dashes(), "/dev/stdout"));
}

Option& Option::in_bytes() {
  return shown_as("SIZE").check(multiply_by_unit);
}

std::string Option::accept(std::string text) {
  if (!allows_empty && trimmed(text).empty()) return kMustNotBeEmpty;
  if (!choices.empty() && std::ranges::count(choices, text) == 0) {
    return "found '" + text + "', expected one of " + join(choices, ", ") +
           did_you_mean(closest(text, choices));
  }
  for (const Check& rule : checks) {
    std::string problem = rule(text);
    if (!problem.empty()) return problem;
  }
  given.push_back(std::move(text));
  return std::visit(StoreValue{*this, given.back()}, target);
}

const std::string& Option::name() const {
  for (const std::string& each : names) {
    if (each.starts_with("--")) return each;
  }
  return names.front();
}

bool Option::has_name(std::string_view spelling) const {
  return std::ranges::count(names, spelling) > 0;
}

std::string range_text(const Option& option) {
  if (!option.maximum) return "at least " + number_text(*option.minimum);
  return number_text(*option.minimum) + " to " + number_text(*option.maximum);
}

}  // namespace paxledger::arguments
