#include "operations/local_cluster/fault_words.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/text.hpp"
#include "base/try.hpp"
#include "network/config/quantities.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr Duration kFaultTimeMax = std::chrono::seconds(60);
constexpr std::uint64_t kAboveBytesMax = std::uint64_t{1} << 30;

struct FaultGrammar {
  std::string_view name;
  LinkFault::Kind kind;
  std::string_view arguments;  // for error messages
  std::string_view option;     // the one besides --one-way, or empty
};

constexpr std::array<FaultGrammar, 8> kFaultGrammars{{
    {"cut", LinkFault::Kind::cut, "A B", ""},
    {"reconnect", LinkFault::Kind::reconnect, "A B", ""},
    {"isolate", LinkFault::Kind::isolate, "NODE", ""},
    {"partition", LinkFault::Kind::partition, "GROUP…", ""},
    {"delay", LinkFault::Kind::delay, "A [B] TIME", "jitter"},
    {"drop", LinkFault::Kind::drop, "A [B] PROBABILITY", "above"},
    {"duplicate", LinkFault::Kind::duplicate, "A [B] PROBABILITY", ""},
    {"reorder", LinkFault::Kind::reorder, "A [B] PROBABILITY", ""},
}};

const FaultGrammar* find_grammar(const std::string& name) {
  for (const FaultGrammar& grammar : kFaultGrammars) {
    if (grammar.name == name) return &grammar;
  }
  return nullptr;
}

Error wrong_words(std::string text) {
  return {ErrorCode::configuration, std::move(text)};
}

Result<Duration> parse_fault_time(std::string_view label, const std::string& word) {
  const auto time = config::parse_duration(word);
  if (!time) return wrong_words(fmt::format("{}: {}", label, time.error().message));
  if (*time > kFaultTimeMax)
    return wrong_words(fmt::format("{}: found \"{}\", expected at most 60s", label, word));
  return *time;
}

Result<double> parse_probability(const std::string& word) {
  const bool is_percent = word.ends_with('%');
  const auto number = config::parse_decimal<double>(
      trimmed(std::string_view(word).substr(0, word.size() - (is_percent ? 1 : 0))));
  const double whole = is_percent ? 100 : 1;
  if (number && *number >= 0 && *number <= whole) return *number / whole;
  return wrong_words(
      fmt::format("probability: found \"{}\", expected 0 to 1, or 0% to 100%", word));
}

Result<std::uint64_t> parse_above(const std::string& word) {
  const auto bytes = config::parse_size(word, ", expected a size such as 1400B or 4KiB");
  if (!bytes) return wrong_words("--above: " + bytes.error().message);
  if (*bytes == 0 || *bytes > kAboveBytesMax)
    return wrong_words(fmt::format("--above: found \"{}\", expected a size of 1B to 1GiB", word));
  return *bytes;
}

Result<LinkFault::Direction> parse_direction(LinkFault::Kind kind, const std::string& value) {
  if (kind != LinkFault::Kind::isolate) {
    if (value.empty()) return LinkFault::Direction::forward;
    return wrong_words("--one-way takes no value");
  }
  if (value == "out") return LinkFault::Direction::forward;
  if (value == "in") return LinkFault::Direction::backward;
  return wrong_words(fmt::format("--one-way: found \"{}\", expected in or out", value));
}

Result<void> read_fault_options(const FaultWords& words, const FaultGrammar& grammar,
                                LinkFault& fault) {
  for (const auto& [option, value] : words.options) {
    if (option == "one-way") {
      ASSIGN_OR_RETURN(direction, parse_direction(fault.kind, value));
      fault.direction = direction;
    } else if (option.empty() || option != grammar.option) {
      return wrong_words(fmt::format("{} has no option --{}", words.name, option));
    } else if (option == "jitter") {
      ASSIGN_OR_RETURN(jitter, parse_fault_time("--jitter", value));
      fault.jitter = jitter;
    } else {
      ASSIGN_OR_RETURN(bytes, parse_above(value));
      fault.above_bytes = bytes;
    }
  }
  return {};
}

// Reads the last of the arguments A [B] AMOUNT. A whole number in the place of B is a node, so that
// `drop 2 1` does not lose all messages of node 2. No node has the id 0.
Result<void> read_fault_amount(const std::vector<std::string>& arguments, LinkFault& fault) {
  const bool is_delay = fault.kind == LinkFault::Kind::delay;
  const bool ends_with_id = config::parse_decimal<std::uint32_t>(arguments.back()).value_or(0) > 0;
  if (arguments.size() == 1 || (arguments.size() == 2 && ends_with_id)) {
    return wrong_words(is_delay ? "a time with its unit is required, such as 50ms"
                                : "a probability is required, such as 0.1 or 10%");
  }
  if (is_delay) {
    ASSIGN_OR_RETURN(delay, parse_fault_time("time", arguments.back()));
    fault.delay = delay;
  } else {
    ASSIGN_OR_RETURN(probability, parse_probability(arguments.back()));
    fault.probability = probability;
  }
  return {};
}

Result<LinkFault::Groups> parse_groups(const std::vector<std::string>& words) {
  const std::string line = fmt::format("{}", fmt::join(words, " "));
  const bool has_bars = line.find('|') != std::string::npos;
  LinkFault::Groups groups;
  for (std::string group : has_bars ? split(line, '|') : words) {
    if (!has_bars && group.empty()) return wrong_words("invalid group: must not be empty");
    // `1, 2` looks like one group, but the shell makes two words of it.
    if (!has_bars && (group.starts_with(',') || group.ends_with(','))) {
      return wrong_words(
          fmt::format("invalid group '{}': write its nodes without spaces, as in 1,2 3", group));
    }
    std::ranges::replace(group, ',', ' ');
    std::vector<std::string> members = split(group, ' ');
    std::erase(members, "");
    if (!members.empty()) groups.push_back(std::move(members));
  }
  if (groups.empty()) return wrong_words("a group of nodes is required, as in 1,2 3");
  return groups;
}

Result<void> read_fault_arguments(const FaultWords& words, const FaultGrammar& grammar,
                                  LinkFault& fault) {
  using Kind = LinkFault::Kind;
  if (fault.kind == Kind::partition) {
    ASSIGN_OR_RETURN(groups, parse_groups(words.arguments));
    fault.groups = std::move(groups);
    return {};
  }
  std::size_t ends = words.arguments.size();
  const bool takes_two = fault.kind == Kind::cut || fault.kind == Kind::reconnect;
  const bool takes_amount = !takes_two && fault.kind != Kind::isolate;
  const bool fits = takes_amount ? ends >= 1 && ends <= 3 : ends == (takes_two ? 2U : 1U);
  if (!fits) {
    return wrong_words(
        fmt::format("wrong number of arguments; use {} {}", words.name, grammar.arguments));
  }
  if (takes_amount) {
    RETURN_IF_ERROR(read_fault_amount(words.arguments, fault));
    --ends;
  }
  for (std::size_t i = 0; i < ends; ++i) fault.groups.push_back({words.arguments[i]});
  return {};
}

bool option_takes_value(const std::string& fault, const std::string& option) {
  return option == "above" || option == "jitter" || option == "wait" ||
         (fault == "isolate" && option == "one-way");
}

}  // namespace

Result<FaultWords> sort_fault_words(const std::vector<std::string>& words) {
  FaultWords sorted;
  if (!words.empty()) sorted.name = words.front();
  for (std::size_t i = 1; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (!word.starts_with("--")) {
      sorted.arguments.push_back(word);
      continue;
    }
    const std::size_t equals = word.find('=');
    const bool has_value = equals != std::string::npos;
    const std::string option = has_value ? word.substr(2, equals - 2) : word.substr(2);
    std::string value = has_value ? word.substr(equals + 1) : "";
    if (option_takes_value(sorted.name, option)) {
      if (!has_value && i + 1 < words.size()) value = words[++i];
      if (value.empty()) return wrong_words(fmt::format("--{} needs a value", option));
    }
    sorted.options[option] = std::move(value);
  }
  return sorted;
}

bool is_link_fault(const std::string& name) {
  return find_grammar(name) != nullptr;
}

Result<LinkFault> parse_link_fault(const FaultWords& words) {
  const FaultGrammar* const grammar = find_grammar(words.name);
  if (grammar == nullptr)
    return wrong_words(fmt::format("'{}' is not a fault of links", words.name));
  LinkFault fault;
  fault.kind = grammar->kind;
  RETURN_IF_ERROR(read_fault_arguments(words, *grammar, fault));
  RETURN_IF_ERROR(read_fault_options(words, *grammar, fault));
  return fault;
}

}  // namespace paxledger::local_cluster
