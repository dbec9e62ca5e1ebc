// help and completion.
#include <filesystem>
#include <iostream>

#include "cmdline/arguments/completion.hpp"
#include "cmdline/arguments/help.hpp"
#include "cmdline/arguments/manual.hpp"
#include "cmdline/arguments/mistakes.hpp"
#include "tools/cli/application.hpp"
#include "tools/cli/commands.hpp"

namespace paxledger::cli {
namespace {

struct HelpArguments {
  arguments::Words path;
  std::string folder;
};

Result<void> write_manual_pages(const Command& command, const std::filesystem::path& folder) {
  RETURN_IF_ERROR(write_output(folder / (arguments::manual_name(command) + ".1"),
                               arguments::manual_page(command)));
  for (const Command& below : command.commands) RETURN_IF_ERROR(write_manual_pages(below, folder));
  return {};
}

Result<ExitCode> show_help(const Command& program, const HelpArguments& arguments) {
  const Command* command = &program;
  for (const std::string& word : arguments.path) {
    const Command* const below = command->find_command(word);
    if (below == nullptr) return arguments::unknown_word(*command, word);
    command = below;
  }
  if (!arguments.folder.empty()) {
    std::filesystem::create_directories(arguments.folder);
    RETURN_IF_ERROR(write_manual_pages(*command, arguments.folder));
    return ExitCode::ok;
  }
  if (!command->delegate.empty()) return static_cast<ExitCode>(run({command->name, "--help"}));
  std::cout << arguments::help_text(*command);
  return ExitCode::ok;
}

Result<ExitCode> print_completion(const CommonOptions& /*options*/, const std::string& shell) {
  std::cout << arguments::completion_script(shell);
  return ExitCode::ok;
}

}  // namespace

void add_help_commands(CommandLine& line) {
  const auto arguments = std::make_shared<HelpArguments>();
  const auto show = [&line, arguments](const CommonOptions&) {
    return show_help(line.program, *arguments);
  };
  Command& command = line.add("help", "Show the options and examples of a command", show);
  command.option("command", arguments->path, "Without one, list all commands");
  command.option("--man", arguments->folder, "Write manual pages into this folder instead").path();
  command.example("Read about a command", "paxledger help lease grant");
  command.example("Install the manual pages for yourself",
                  "paxledger help --man ~/.local/share/man/man1");

  const auto shell = std::make_shared<std::string>();
  Command& completion =
      line.add("completion", "Print the script with which a shell completes commands",
               print_completion, shell);
  completion.option("shell", *shell, "Your shell").one_of({"bash", "zsh", "fish"}).required();
  completion.example("Load it into bash; put this line into ~/.bashrc",
                     "source <(paxledger completion bash)");
  completion.notes =
      "In zsh, do the same after compinit. In fish: paxledger completion fish | source";
}

}  // namespace paxledger::cli
