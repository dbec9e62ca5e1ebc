// Adds commands, and the options that several commands share.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cmdline/arguments/mistakes.hpp"
#include "core/kv/leases/leases.hpp"
#include "network/config/quantities.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

Command& CommandLine::add(std::string_view path, std::string_view summary, Action action) {
  const arguments::Words words = split(path, ' ');
  Command* parent = &program;
  for (std::size_t i = 0; i + 1 < words.size(); ++i) parent = &parent->command_named(words[i]);
  Command& command = parent->command(words.back(), summary);
  actions[&command] = std::move(action);
  return command;
}

void CommandLine::add_delegate(const char* name, const char* summary, const char* delegate,
                               Action action) {
  Command& command = add(name, summary, std::move(action));
  command.takes_any_words = true;
  command.delegate = delegate;
}

Result<bool> claim_streams(const Command& command) {
  arguments::Words readers;
  arguments::Words writers;
  for (const Option* const option : command.visible_options()) {
    if (option->given.empty()) continue;
    const std::string& file = option->given.front();
    // The value of `put` keeps its dash.
    if (option->stream == Option::Stream::input && (file == "-" || file == kStandardInput))
      readers.push_back(option->name());
    if (option->stream == Option::Stream::output && is_standard_output(file))
      writers.push_back(option->name());
  }
  const auto conflict = [&command](const arguments::Words& names, const char* stream) {
    return arguments::wrong_usage(
        command, fmt::format("{} and {} cannot both use standard {}", names[0], names[1], stream));
  };
  if (readers.size() > 1) return conflict(readers, "input");
  if (writers.size() > 1) return conflict(writers, "output");
  return !writers.empty();
}

Result<ExitCode> become_program(const char* name, std::vector<std::string> arguments,
                                const char* build_command) {
  std::error_code ignored;
  const auto here = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  std::string program = here / name;
  std::vector<char*> argv{program.data()};
  for (std::string& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::execv(program.c_str(), argv.data());
  const std::string reason =
      errno == ENOENT ? std::string("not built; run: ") + build_command : std::strerror(errno);
  return Error{ErrorCode::io, "cannot start " + program + ": " + reason};
}

Option& add_keys_option(Command& command, std::string& target, std::string_view help) {
  const auto is_file = [](const std::string& file) {
    std::error_code unknown;
    if (file == kStandardInput) return std::string();
    if (!std::filesystem::exists(file, unknown)) return "the file does not exist: " + file;
    return std::filesystem::is_directory(file, unknown) ? file + " is a directory" : std::string();
  };
  return command.option("--keys", target, help).input().check(is_file);
}

Option& add_ttl(Command& command, std::string_view name, std::uint64_t& target,
                std::string_view help) {
  const auto store = [&target](const std::string& text) -> std::string {
    const auto duration = config::parse_duration_or_seconds(text);
    if (!duration) return duration.error().message;
    target = static_cast<std::uint64_t>(*duration / std::chrono::milliseconds(1));
    return kv::check_ttl(target) ? "" : "found \"" + text + "\", expected 100ms to 365d";
  };
  Option& option = command.option(name, help).shown_as("DURATION").check(store);
  if (target > 0) option.default_text = config::format_duration(std::chrono::milliseconds(target));
  return option;
}

Option& add_moment(Command& command, std::string_view name, std::optional<std::string>& target,
                   std::string_view help) {
  command.notes =
      "A MOMENT is a revision, an age such as 10m or 1h, a time such as \"2026-02-01 12:00Z\", "
      "or what `date` prints.";
  return command.option(name, target, help).shown_as("MOMENT");
}

void add_limit(Command& command, std::optional<std::size_t>& target, std::string_view items) {
  command.option("--limit", target, fmt::format("The largest number of {}", items)).positive();
}

}  // namespace paxledger::cli
