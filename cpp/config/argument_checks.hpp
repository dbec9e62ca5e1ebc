// What holds for every option and argument of `paxledger` and `paxledgerd`, whatever it is for.
//
//  1. An empty value is refused, because it is mostly a variable of the shell that is not set.
//  2. Numbers are decimal: 010 is ten, and -1 is not the largest number.
//
// Only a header, so that the library of the configuration needs no CLI11.
#pragma once

#include <CLI/CLI.hpp>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/text.hpp"

namespace paxledger::config {

inline constexpr const char* kMustNotBeEmpty = "must not be empty";

// Rewrites `text` so that CLI11 reads it as people do. Returns what is wrong, or nothing.
template <class Number>
std::string check_whole_number(std::string& text) {
  std::string_view digits = trimmed(text);
  if (digits.starts_with('+')) digits.remove_prefix(1);
  const bool is_hexadecimal = digits.starts_with("0x") || digits.starts_with("0X");
  if (is_hexadecimal) digits.remove_prefix(2);
  Number number = 0;
  const char* const last = digits.data() + digits.size();
  const auto [end, error] = std::from_chars(digits.data(), last, number, is_hexadecimal ? 16 : 10);
  if (error == std::errc::result_out_of_range) return "'" + text + "' is too large";
  if (error != std::errc() || end != last) {
    return "found '" + text + "', expected a whole number without " +
           (std::is_signed_v<Number> ? "separators" : "a sign or separators");
  }
  text = std::to_string(number);
  return {};
}

inline std::string check_real_number(std::string& text) {
  text = std::string(trimmed(text));
  double number = 0;
  const char* const last = text.data() + text.size();
  const char* const first = text.data() + (text.starts_with('+') ? 1 : 0);
  const auto [end, error] = std::from_chars(first, last, number);
  if (error == std::errc() && end == last && std::isfinite(number)) return {};
  return "found '" + text + "', expected a number such as 0.5, with a point";
}

// For a text that may be empty. CLI11 2.7 would store that as std::nullopt.
inline CLI::Option* add_optional_text(CLI::App& app, const std::string& name,
                                      std::optional<std::string>& text, const std::string& help) {
  return app.add_option_function<std::string>(
      name, [&text](const std::string& given) { text = given; }, help);
}

// Applies the rules to `app` and all its commands, but for the options that `may_be_empty` names.
inline void check_arguments(CLI::App& app, const std::set<std::string>& may_be_empty) {
  std::set<const CLI::Option*> seen;  // CLI11 2.6 lists the options of the parents too
  for (std::vector<CLI::App*> commands{&app}; !commands.empty();) {
    CLI::App* const command = commands.back();
    commands.pop_back();
    for (CLI::App* const each : command->get_subcommands({})) commands.push_back(each);
    for (CLI::Option* const option : command->get_options()) {
      if (!seen.insert(option).second) continue;
#if CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 206
      // Report a wrong value before a missing argument, as earlier versions do.
      if (option->get_callback_priority() == CLI::CallbackPriority::Normal) {
        option->callback_priority(CLI::CallbackPriority::PreRequirementsCheck);
      }
#endif
      if (option->get_expected_min() == 0 || may_be_empty.contains(option->get_name())) continue;
      const std::string type = option->get_type_name();
      const bool is_whole = type.starts_with("UINT") && type.find("SIZE") == std::string::npos;
      const auto check = [is_whole, type](std::string& text) {
        if (trimmed(text).empty()) return std::string(kMustNotBeEmpty);
        if (is_whole) return check_whole_number<std::uint64_t>(text);
        if (type.starts_with("INT")) return check_whole_number<std::int64_t>(text);
        return type.starts_with("FLOAT") ? check_real_number(text) : std::string();
      };
      option->transform(CLI::Validator(check, ""));
    }
  }
}

// The arguments as CLI::App::parse() takes them. CLI11 would read `--option=` as `--option`, and
// take the next argument for its value. Throws CLI::ValidationError.
inline std::vector<std::string> parser_input(const std::vector<std::string>& arguments,
                                             const std::set<std::string>& may_be_empty) {
  std::vector<std::string> words;
  bool options_ended = false;
  for (const std::string& each : arguments) {
    options_ended |= each == "--";
    if (options_ended || !each.starts_with("--") || each.find('=') != each.size() - 1) {
      words.push_back(each);
      continue;
    }
    const std::string name = each.substr(0, each.size() - 1);
    if (!may_be_empty.contains(name)) throw CLI::ValidationError(name, kMustNotBeEmpty);
    words.insert(words.end(), {name, ""});
  }
  return {words.rbegin(), words.rend()};
}

}  // namespace paxledger::config
