// The description of an option or an argument, and the rules for its values.
//
//  1. An empty value is refused unless the option allows it. It is mostly a variable of the shell
//     that is not set.
//  2. Numbers are decimal: 010 is ten, and -1 is not the largest number.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/time.hpp"

namespace paxledger::arguments {

inline constexpr const char* kMustNotBeEmpty = "must not be empty";

// The variable that an option fills. Its type decides how the text is read, and its first value is
// the default. A bool makes a flag, and a vector takes several values.
using Target = std::variant<std::monostate, bool*, std::string*, std::optional<std::string>*,
                            std::vector<std::string>*, std::uint16_t*, std::uint32_t*,
                            std::uint64_t*, std::int32_t*, std::int64_t*, double*,
                            std::optional<std::uint32_t>*, std::optional<std::uint64_t>*,
                            std::optional<double>*, std::vector<std::uint32_t>*, Duration*>;
using Names = std::initializer_list<std::string_view>;

struct Option {
  // A check returns what is wrong with a value, or an empty string. It may rewrite the value.
  using Check = std::function<std::string(std::string&)>;
  enum class Stream : std::uint8_t { none, input, output };

  // `spellings` is a list such as "-f,--file". A name without a dash makes an argument.
  Option(std::string_view spellings, Target variable, std::string_view text);

  Option& required();
  Option& hidden();
  Option& may_be_empty();
  // The flag clears its variable.
  Option& negated();
  Option& comma_separated();
  Option& shown_as(std::string_view value_name);
  Option& one_of(Names values);
  Option& between(double lowest, double highest);
  Option& positive();
  // Both name other options of the same command.
  Option& excludes(Names others);
  Option& needs(std::string_view other);
  Option& check(Check rule);

  // The value names a file or a folder, and cannot be a pipe.
  Option& path();
  // The value names a file, and - becomes /dev/stdin or /dev/stdout.
  Option& input();
  Option& output();
  // The number may end with k, kb, KiB, m and so on, which are all powers of 1024.
  Option& in_bytes();

  // Checks a value and stores it. Returns what is wrong, or an empty string.
  [[nodiscard]] std::string accept(std::string text);

  // Returns the name for messages: the first with two dashes, if there is one.
  [[nodiscard]] const std::string& name() const;
  [[nodiscard]] bool has_name(std::string_view spelling) const;
  // An option such as "prefix,--prefix" is both of these.
  [[nodiscard]] bool is_argument() const { return !names.front().starts_with('-'); }
  [[nodiscard]] bool has_dashes() const { return names.back().starts_with('-'); }
  [[nodiscard]] bool is_flag() const { return type.empty(); }

  std::vector<std::string> names;
  Target target;
  std::string help;
  std::string type;  // Help shows it in the place of the value: TEXT, UINT, FILE, …
  std::string default_text;
  std::vector<std::string> choices;
  std::optional<double> minimum;
  std::optional<double> maximum;
  std::vector<std::string> excluded;
  std::vector<std::string> needed;
  std::vector<Check> checks;
  Stream stream = Stream::none;
  bool is_required = false;
  bool is_hidden = false;
  bool is_negated = false;
  bool is_list = false;
  bool allows_empty = false;
  bool has_commas = false;

  std::vector<std::string> given;  // the accepted values
};

// Returns the allowed numbers as "1 to 9" or "at least 1". Precondition: it has a minimum.
[[nodiscard]] std::string range_text(const Option& option);

}  // namespace paxledger::arguments
