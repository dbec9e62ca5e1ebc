#include "cmdline/arguments/command.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"

namespace paxledger::arguments {

Command::Command(std::string_view own_name, std::string_view text)
    : name(own_name), summary(text) {}

Command::~Command() = default;

Command& Command::command(std::string_view own_name, std::string_view text) {
  Command& added = commands.emplace_back(own_name, text);
  added.parent = this;
  return added;
}

Option& Command::add_option(std::string_view spellings, Target variable, std::string_view help) {
  return options.emplace_back(spellings, variable, help);
}

Option& Command::option(std::string_view spellings, std::string_view help) {
  return add_option(spellings, {}, help);
}

Option& Command::flag(std::string_view spellings, std::string_view help) {
  return option(spellings, help).shown_as("");
}

Command& Command::example(std::string_view purpose, std::string_view line) {
  examples.push_back({std::string(purpose), std::string(line)});
  return *this;
}

void Command::group(std::string_view title, Names members) {
  Group& added = groups.emplace_back();
  added.title = title;
  for (const std::string_view member : members) added.commands.push_back(&command_named(member));
}

const Command* Command::find_command(std::string_view wanted) const {
  const auto found = std::ranges::find(commands, wanted, &Command::name);
  return found == commands.end() ? nullptr : &*found;
}

const Option* Command::find_option(std::string_view wanted) const {
  for (const Option& each : options) {
    if (each.has_name(wanted)) return &each;
  }
  return parent == nullptr ? nullptr : parent->find_option(wanted);
}

Command& Command::command_named(std::string_view wanted) {
  const auto found = std::ranges::find(commands, wanted, &Command::name);
  invariant(found != commands.end(), "the command was added");
  return *found;
}

Option& Command::option_named(std::string_view wanted) {
  const auto found =
      std::ranges::find_if(options, [wanted](const Option& each) { return each.has_name(wanted); });
  invariant(found != options.end(), "the option was added");
  return *found;
}

bool Command::has(std::string_view wanted) const {
  const Option* const found = find_option(wanted);
  return found != nullptr && !found->given.empty();
}

Words Command::path() const {
  if (parent == nullptr) return split(name, ' ');
  Words words = parent->path();
  words.push_back(name);
  return words;
}

const Command& Command::program() const {
  return parent == nullptr ? *this : parent->program();
}

std::vector<const Option*> Command::visible_options() const {
  std::vector<const Option*> visible;
  for (const Command* level = this; level != nullptr; level = level->parent) {
    for (const Option& each : level->options) {
      if (!each.is_hidden) visible.push_back(&each);
    }
  }
  return visible;
}

std::vector<Command::Group> Command::all_groups() const {
  Group others{groups.empty() ? "Commands" : "Other commands", {}};
  for (const Command& each : commands) others.commands.push_back(&each);
  for (const Group& each : groups) {
    for (const Command* const member : each.commands) std::erase(others.commands, member);
  }
  std::vector<Group> all = groups;
  if (!others.commands.empty()) all.push_back(std::move(others));
  return all;
}

}  // namespace paxledger::arguments
