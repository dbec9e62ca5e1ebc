#include "cmdline/arguments/mistakes.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "cmdline/arguments/help.hpp"

namespace paxledger::arguments {
namespace {

const Command::Habit* find_habit(const Command& command, const std::string& word) {
  const auto found = std::ranges::find(command.habits, word, &Command::Habit::typed);
  return found == command.habits.end() ? nullptr : &*found;
}

Words similar_commands(const Command& command, const std::string& word) {
  if (const auto* const habit = find_habit(command, word)) return {habit->meant};
  Words names;
  Words one_level_down;
  for (const Command& each : command.commands) {
    if (std::ranges::count(each.synonyms, word) > 0) return {each.name};
    if (each.find_command(word) != nullptr) one_level_down.push_back(each.name + " " + word);
    names.push_back(each.name);
  }
  return one_level_down.empty() ? closest(word, names) : one_level_down;
}

Words similar_options(const Command& command, const std::string& word) {
  const std::string typed = word.substr(0, word.find('='));
  for (const Command* each = &command; each != nullptr; each = each->parent) {
    if (const auto* const habit = find_habit(*each, typed)) return {habit->meant};
  }
  Words names{"--help"};
  for (const Option* const option : command.visible_options()) {
    if (option->has_dashes()) names.push_back(option->name());
  }
  return closest(typed, names);
}

}  // namespace

Error wrong_usage(const Command& command, const std::string& problem) {
  return {ErrorCode::configuration, problem + "\nSee '" + join(command.path(), " ") + " --help'."};
}

Error unknown_word(const Command& command, const std::string& word) {
  const std::string shown = "'" + word + "'";
  if (word.starts_with('-')) {
    std::string hint = did_you_mean(similar_options(command, word));
    if (hint.empty() && std::ranges::any_of(command.options, &Option::is_argument))
      hint = " (put -- before a key or value that starts with -)";
    return wrong_usage(command, "unknown option " + shown + hint);
  }
  if (command.commands.empty()) return wrong_usage(command, "unexpected argument " + shown);
  return wrong_usage(command,
                     "unknown command " + shown + did_you_mean(similar_commands(command, word)));
}

Error missing_command(const Command& command) {
  return {ErrorCode::configuration,
          "a command is required\n\n" + std::string(trimmed(help_text(command)))};
}

}  // namespace paxledger::arguments
