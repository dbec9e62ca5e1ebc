#include "cmdline/arguments/help.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

namespace paxledger::arguments {
namespace {

constexpr std::size_t kHelpColumns = 100;
constexpr std::size_t kTermColumnsMin = 10;
constexpr std::size_t kTermColumnsMax = 28;

// Breaks a text into lines. The first is assumed to begin at `indent` already.
std::string wrapped(const std::string& text, std::size_t indent) {
  Words lines(1);
  for (const std::string& word : split(text, ' ')) {
    if (indent + lines.back().size() + word.size() >= kHelpColumns) lines.emplace_back();
    if (!lines.back().empty()) lines.back() += ' ';
    lines.back() += word;
  }
  return join(lines, "\n" + std::string(indent, ' ')) + "\n";
}

Section::Entry entry_of(const Option& option, const Words& names) {
  Section::Entry entry{join(names, ", "), option.help};
  if (!option.choices.empty()) {
    entry.term += " {" + join(option.choices, ",") + "}";
  } else if (!option.is_flag()) {
    entry.term += " " + option.type;
  }
  Words remarks;
  if (option.is_required && option.has_dashes()) remarks.emplace_back("required");
  if (option.maximum) remarks.push_back(range_text(option));
  for (const std::string& other : option.needed) {
    if (other.starts_with('-')) remarks.push_back("with " + other);
  }
  if (!remarks.empty()) entry.text += " (" + join(remarks, "; ") + ")";
  // A help text can end with its own words for the default.
  if (!option.default_text.empty() && !option.help.ends_with(']'))
    entry.text += " [" + option.default_text + "]";
  return entry;
}

std::string section_text(const Section& section) {
  std::size_t width = kTermColumnsMin;
  for (const Section::Entry& entry : section.entries) {
    if (entry.term.size() <= kTermColumnsMax) width = std::max(width, entry.term.size());
  }
  const std::size_t indent = width + 4;
  std::string text = "\n" + section.title + ":\n";
  for (const Section::Entry& entry : section.entries) {
    text += "  " + entry.term;
    if (entry.term.size() > width) {
      text.append("\n").append(indent, ' ');
    } else {
      text.append(width + 2 - entry.term.size(), ' ');
    }
    text += wrapped(entry.text, indent);
  }
  return text;
}

}  // namespace

std::string synopsis(const Command& command) {
  std::string line = join(command.path(), " ") + " [OPTIONS]";
  if (!command.commands.empty()) line += " COMMAND";
  for (const Option& option : command.options) {
    if (!option.is_argument()) continue;
    std::string word = option.names.front();
    for (char& letter : word) letter = static_cast<char>(std::toupper(letter));
    if (option.is_list) word += "...";
    line += option.is_required ? " " + word : " [" + word + "]";
  }
  return line;
}

std::vector<Section> sections_of(const Command& command) {
  std::vector<Section> sections;
  for (const Command::Group& group : command.all_groups()) {
    Section& section = sections.emplace_back();
    section.title = group.title;
    for (const Command* const each : group.commands)
      section.entries.push_back({each->name, each->summary});
  }
  Section arguments{"Arguments", {}};
  Section options{"Options", {}};
  for (const Option& option : command.options) {
    if (option.is_hidden) continue;
    Words names = option.names;
    if (option.is_argument()) {
      arguments.entries.push_back(entry_of(option, {names.front()}));
      names.erase(names.begin());
    }
    if (!names.empty()) options.entries.push_back(entry_of(option, names));
  }
  options.entries.push_back(
      {"-h, --help", command.delegate.empty() ? "Show the help" : "List all options"});
  if (!command.version.empty()) options.entries.push_back({"--version", "Show the version"});
  if (!arguments.entries.empty()) sections.push_back(std::move(arguments));
  sections.push_back(std::move(options));
  return sections;
}

std::string help_text(const Command& command) {
  std::string text = command.summary + "\n\nUsage: " + synopsis(command) + "\n";
  if (!command.examples.empty()) text += "\nExamples:\n";
  for (const Command::Example& example : command.examples)
    text.append("  # ").append(example.purpose).append("\n  ").append(example.line).append("\n");
  for (const Section& section : sections_of(command)) text += section_text(section);
  if (!command.notes.empty()) text += "\n" + wrapped(command.notes, 0);
  if (command.parent != nullptr)
    text += "\nOptions of every command: " + command.program().name + " --help\n";
  return text;
}

}  // namespace paxledger::arguments
