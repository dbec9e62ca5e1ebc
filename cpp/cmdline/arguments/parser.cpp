// Turns descriptions into calls of CLI11. No other file includes that library, because it is slow
// to compile. CLI11 assigns the words to options, and Option::accept() reads their values.
#include "cmdline/arguments/parser.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <utility>

#include "cmdline/arguments/completion.hpp"
#include "cmdline/arguments/help.hpp"
#include "cmdline/arguments/manual.hpp"
#include "cmdline/arguments/mistakes.hpp"

namespace paxledger::arguments {
namespace {

// CLI11 takes a word such as `[ -f x ]` for a list, and drops its brackets. So words after -- pass
// through it with this character at their end, which no real argument can have.
constexpr char kLiteralMark = '\0';

std::string unmarked(std::string word) {
  if (word.ends_with(kLiteralMark)) word.pop_back();
  return word;
}

void accept_or_throw(Option& option, const std::string& text) {
  const std::string problem = option.accept(unmarked(text));
  if (!problem.empty()) throw CLI::ValidationError(option.name(), problem);
}

// CLI11 itself would end the program at --flag=word, or take it for false.
std::string read_flag(std::string& text) {
  bool is_set = false;
  if (!CLI::detail::lexical_cast(text, is_set))
    return "found '" + text + "', expected true or false";
  text = is_set ? "true" : "false";
  return {};
}

CLI::Option* declare_option(CLI::App& app, Option& option) {
  const std::string names = join(option.names, ",");
  if (option.is_flag()) {
    const auto set = [&option](std::int64_t count) {
      accept_or_throw(option, count > 0 ? "true" : "false");
    };
    return app.add_flag_function(names, set)->take_last()->transform(CLI::Validator(read_flag, ""));
  }
  if (!option.is_list) {
    const auto set = [&option](const std::string& text) { accept_or_throw(option, text); };
    return app.add_option_function<std::string>(names, set)->type_name(option.type);
  }
  const auto add = [&option](const Words& texts) {
    for (const std::string& text : texts) accept_or_throw(option, text);
  };
  CLI::Option* const list = app.add_option_function<Words>(names, add)->type_name(option.type);
  if (option.has_commas) list->delimiter(',');
  return list->allow_extra_args(option.is_argument());
}

void declare_command(CLI::App& app, Command& command) {
  if (command.takes_any_words) app.fallthrough(false)->allow_extras();
  if (!command.delegate.empty()) app.set_help_flag();
  std::map<const Option*, CLI::Option*> declared;
  for (Option& option : command.options) {
    declared[&option] = declare_option(app, option)->required(option.is_required);
#if CLI11_VERSION_MAJOR * 100 + CLI11_VERSION_MINOR >= 206
    // Report a wrong value before a missing argument, as earlier versions do.
    declared[&option]->callback_priority(CLI::CallbackPriority::PreRequirementsCheck);
#endif
  }
  for (const auto& [option, own] : declared) {
    for (const auto& other : option->excluded)
      own->excludes(declared.at(&command.option_named(other)));
    for (const auto& other : option->needed) own->needs(declared.at(&command.option_named(other)));
  }
  if (!command.commands.empty()) app.require_subcommand(1);
  for (Command& below : command.commands) declare_command(*app.add_subcommand(below.name), below);
}

bool may_be_empty_anywhere(const Command& command, const std::string& name) {
  const Option* const option = command.find_option(name);
  if (option != nullptr && option->allows_empty) return true;
  return std::ranges::any_of(
      command.commands, [&](const Command& below) { return may_be_empty_anywhere(below, name); });
}

// CLI11 takes the words backwards. It would read `--option=` as `--option`, and take the next word
// for its value.
Words words_for_library(const Command& program, const Words& arguments) {
  Words words;
  bool options_ended = false;
  for (const std::string& each : arguments) {
    options_ended |= each == "--";
    words.push_back(each);
    if (options_ended) {
      if (each.ends_with(']') || each == "{}") words.back() += kLiteralMark;
    } else if (each.starts_with("--") && each.find('=') == each.size() - 1) {
      words.back().pop_back();
      if (!may_be_empty_anywhere(program, words.back()))
        throw CLI::ValidationError(words.back(), kMustNotBeEmpty);
      words.emplace_back();
    }
  }
  return {words.rbegin(), words.rend()};
}

Command& chosen_command(const CLI::App& app, Command& command) {
  const auto below = app.get_subcommands();
  if (below.empty()) return command;
  return chosen_command(*below.front(), command.command_named(below.front()->get_name()));
}

Words unparsed_words(const CLI::App& app) {
  Words words;
  for (const std::string& each : app.remaining(true)) words.push_back(unmarked(each));
  return words;
}

// CLI11 finds the name of a command in any position, as `leader` in `kill leader`. Returns the
// command that was named before the unknown word, or null if the word does not come too early.
const Command* command_before(const std::string& unknown, const Command& chosen,
                              const Words& arguments) {
  if (unknown.starts_with('-')) return nullptr;
  const Command* command = &chosen.program();
  bool is_value = false;
  for (const std::string& word : arguments) {
    if (std::exchange(is_value, false)) continue;
    if (command == &chosen) break;
    if (const Command* const below = command->find_command(word)) {
      command = below;
    } else if (word == unknown) {
      return command;
    } else if (const Option* const option = command->find_option(word)) {
      is_value = option->has_dashes() && !option->is_flag();
    }
  }
  return nullptr;
}

// In other tools `--prefix` is a flag, so it comes last, as in `delete config/ --prefix`.
std::string explain_mismatch(const Command& command, const Words& arguments,
                             const std::string& problem) {
  const Option* const last = arguments.empty() ? nullptr : command.find_option(arguments.back());
  if (last == nullptr || !problem.starts_with(last->name() + ":") || !problem.ends_with("missing"))
    return problem;
  return last->name() + " needs a value after it: " + last->name() + " " + last->type;
}

}  // namespace

Result<Parsed> parse(Command& program, const Words& arguments) {
  if (arguments == Words{"--help-man"}) return Parsed{&program, manual_page(program)};
  if (!arguments.empty() && arguments.front() == kCompleteWord) {
    const Completion found = complete(program, {arguments.begin() + 1, arguments.end()});
    return Parsed{found.command, found.lines};
  }
  CLI::App app(program.summary, program.name);
  if (!program.version.empty()) app.set_version_flag("--version", program.version);
  // CLI11 2.6 refuses an argument `file` beside --file if a configuration file could set them.
  app.option_defaults()->configurable(false);
  app.fallthrough();  // The options of the program may follow a command.
  declare_command(app, program);
  try {
    app.parse(words_for_library(program, arguments));
  } catch (const CLI::CallForVersion&) {
    return Parsed{&program, program.version + "\n"};
  } catch (const CLI::ParseError& error) {
    const Command& command = chosen_command(app, program);
    if (error.get_exit_code() == 0) return Parsed{&command, help_text(command)};
    Words unknown = unparsed_words(app);
    std::erase(unknown, "--");
    if (!unknown.empty()) {
      const Command* const earlier = command_before(unknown.front(), command, arguments);
      return unknown_word(earlier != nullptr ? *earlier : command, unknown.front());
    }
    const bool lacks_command = !command.commands.empty() && error.get_name() == "RequiredError";
    if (lacks_command) return missing_command(command);
    return wrong_usage(command, explain_mismatch(command, arguments, error.what()));
  }
  Command& command = chosen_command(app, program);
  command.rest = unparsed_words(app);
  return Parsed{&command, std::nullopt};
}

}  // namespace paxledger::arguments
