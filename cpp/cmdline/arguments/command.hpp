// The description of a program or of one of its commands.
//
// It is plain data. The parser, the help, the manual pages and the completions all read it, so they
// cannot disagree (docs/decisions/0072).
//
// Invariant: references to its options and commands stay valid while more are added.
#pragma once

#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "cmdline/arguments/option.hpp"
#include "cmdline/arguments/words.hpp"

namespace paxledger::arguments {

struct Command {
  struct Example {
    std::string purpose;
    std::string line;  // A shell can run it.
  };
  // A word from another tool, which is refused with a suggestion.
  struct Habit {
    std::string typed;  // an option, or a command below this one
    std::string meant;
  };
  struct Group {
    std::string title;
    std::vector<const Command*> commands;
  };

  Command(std::string_view own_name, std::string_view text);
  Command(const Command&) = delete;
  Command& operator=(const Command&) = delete;
  ~Command();

  // Adds a command below this one. It also takes the options of this one.
  Command& command(std::string_view own_name, std::string_view text);
  // Adds an option or an argument. The variable must outlive the parsing.
  template <class Value>
  Option& option(std::string_view spellings, Value& variable, std::string_view help) {
    return add_option(spellings, &variable, help);
  }
  // Options without a variable. Their checks can act, or has() tells that they were given.
  Option& option(std::string_view spellings, std::string_view help);
  Option& flag(std::string_view spellings, std::string_view help);
  Command& example(std::string_view purpose, std::string_view line);
  // Lists some commands under a heading. Precondition: they were added.
  void group(std::string_view title, Names members);

  // Both return null for an unknown name. An option may belong to a command above.
  [[nodiscard]] const Command* find_command(std::string_view wanted) const;
  [[nodiscard]] const Option* find_option(std::string_view wanted) const;
  // Precondition of both: this command has one of that name.
  [[nodiscard]] Command& command_named(std::string_view wanted);
  [[nodiscard]] Option& option_named(std::string_view wanted);
  // Tells after parsing whether the option was given.
  [[nodiscard]] bool has(std::string_view wanted) const;

  // Returns the words that call it, such as {"paxledger", "lease", "grant"}.
  [[nodiscard]] Words path() const;
  [[nodiscard]] const Command& program() const;
  // Returns its own options and those of the commands above, without the hidden ones.
  [[nodiscard]] std::vector<const Option*> visible_options() const;
  // Returns the groups, and then one with all other commands.
  [[nodiscard]] std::vector<Group> all_groups() const;

  std::string name;
  std::string summary;
  std::string notes;          // Help ends with this paragraph.
  std::string version;        // A program prints it for --version.
  Words synonyms;             // other tools' names for this command; refused with a hint
  std::vector<Habit> habits;  // Options among them also count for the commands below.
  const Command* parent = nullptr;
  std::list<Option> options;
  std::list<Command> commands;
  std::vector<Group> groups;
  std::vector<Example> examples;
  bool takes_any_words = false;  // The words are collected in `rest` without parsing.
  std::string delegate;          // If set, this other program knows the options and the help.

  Words rest;

 private:
  Option& add_option(std::string_view spellings, Target variable, std::string_view help);
};

}  // namespace paxledger::arguments
