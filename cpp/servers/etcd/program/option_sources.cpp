#include "servers/etcd/program/option_sources.hpp"

#include <unistd.h>

#include <algorithm>
#include <deque>

#include "base/text.hpp"
#include "network/config/quantities.hpp"
#include "servers/etcd/program/option_values.hpp"

namespace paxledger::etcd {
namespace {

using Words = std::deque<std::string>;

std::string take_word(Words& words) {
  std::string word = std::move(words.front());
  words.pop_front();
  return word;
}

// An option whose value is missing must not swallow the next one, which may be a protection.
bool begins_with_value(const Words& words) {
  if (words.empty()) return false;
  return !words.front().starts_with('-') ||
         config::parse_decimal<std::int64_t>(words.front()).has_value();
}

std::string take_value(Words& words, EtcdOption::Type type) {
  if (type == EtcdOption::Type::boolean) {
    const bool is_given = !words.empty() && parse_boolean(words.front()).ok();
    return is_given ? take_word(words) : "true";
  }
  if (type == EtcdOption::Type::path && !words.empty()) {
    // parse_path() refuses both, and names the mistake. The next option stays in its place.
    if (words.front() == "-") return take_word(words);
    if (words.front().starts_with("--")) return words.front();
  }
  return begins_with_value(words) ? take_word(words) : "";
}

}  // namespace

std::vector<GivenOption> take_etcd_arguments(std::vector<std::string>& arguments,
                                             const std::vector<std::string>& own_names) {
  Words words(arguments.begin(), arguments.end());
  arguments.clear();
  std::vector<GivenOption> given;
  while (!words.empty()) {
    const std::string word = take_word(words);
    const std::string label = word.substr(0, word.find('='));
    const std::size_t dashes = label.find_first_not_of('-');
    const std::string name = dashes == 1 || dashes == 2 ? label.substr(dashes) : "";
    const EtcdOption* const option = find_etcd_option(name);
    if (option == nullptr && (dashes != 2 || std::ranges::count(own_names, name) != 0)) {
      arguments.push_back(word);
      // The parser refuses an option in the place of this path.
      const bool needs_path =
          word == "-f" || word == "--file" || word == "--credentials" || word == "--auth-record";
      if (needs_path && !words.empty()) arguments.push_back(take_word(words));
      continue;
    }
    const auto type = option == nullptr ? EtcdOption::Type::text : option->type;
    std::string value = label == word ? take_value(words, type) : word.substr(label.size() + 1);
    while (type == EtcdOption::Type::urls && begins_with_value(words))
      value.append(",").append(take_word(words));
    given.push_back({option, GivenOption::Source::argument, label, value});
  }
  return given;
}

std::vector<GivenOption> etcd_variables() {
  constexpr std::string_view kPrefix = "ETCD_";
  std::vector<GivenOption> given;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::string line = *each;
    const std::string variable = line.substr(0, line.find('='));
    if (!variable.starts_with(kPrefix) || line.size() <= variable.size() + 1) continue;
    std::string name = lower_ascii(variable.substr(kPrefix.size()));
    std::ranges::replace(name, '_', '-');
    given.push_back({find_etcd_option(name), GivenOption::Source::variable, variable,
                     line.substr(variable.size() + 1)});
  }
  std::ranges::sort(given, {}, &GivenOption::label);
  return given;
}

}  // namespace paxledger::etcd
