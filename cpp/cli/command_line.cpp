// The kinds of options that commands declare.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cli/commands.hpp"
#include "cli/terminal.hpp"
#include "config/quantities.hpp"
#include "kv/leases/leases.hpp"

namespace paxledger::cli {

CLI::App* CommandLine::add(CLI::App& parent, const char* name, const char* description,
                           Action action) {
  CLI::App* command = parent.add_subcommand(name, description);
  command->callback([this, action = std::move(action)] { chosen = action; });
  return command;
}

void CommandLine::add_delegate(const char* name, const char* description, Action action) {
  CLI::App* command = add(app, name, description, std::move(action));
  command->set_help_flag();
  command->fallthrough(false);
  command->allow_extras();
}

CLI::Option* CommandLine::add_input(CLI::App& command, const std::string& name, std::string& target,
                                    const std::string& description) {
  return inputs.emplace_back(add_path(command, name, target, description, kStandardInput));
}

CLI::Option* CommandLine::add_output(CLI::App& command, const std::string& name,
                                     std::string& target, const std::string& description) {
  return outputs.emplace_back(add_path(command, name, target, description, kStandardOutput));
}

bool CommandLine::claim_streams() const {
  const auto is_claimed = [](const std::vector<CLI::Option*>& options, const auto& is_standard,
                             const std::string& stream) {
    const CLI::Option* first = nullptr;
    for (const CLI::Option* const option : options) {
      if (option->empty() || !is_standard(option->results().front())) continue;
      if (first != nullptr) {
        throw CLI::ValidationError(fmt::format("{} and {} cannot both use standard {}",
                                               first->get_name(), option->get_name(), stream));
      }
      first = option;
    }
    return first != nullptr;
  };
  // The value of `put` keeps its dash.
  const auto is_input = [](const std::string& text) {
    return text == "-" || text == kStandardInput;
  };
  is_claimed(inputs, is_input, "input");
  return is_claimed(outputs, is_standard_output, "output");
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

CLI::Option* add_keys_option(CommandLine& line, CLI::App& app, std::string& target,
                             const std::string& description) {
  const auto exists = [](const std::string& file) {
    return file == kStandardInput ? std::string() : CLI::ExistingFile(file);
  };
  return line.add_input(app, "--keys", target, description)->check(exists);
}

CLI::Option* add_ttl(CLI::App& app, const std::string& name, std::uint64_t& target,
                     const std::string& description) {
  const auto parse = [&target, name](const std::string& text) {
    const auto duration = config::parse_duration_or_seconds(text);
    if (!duration) throw CLI::ValidationError(name, duration.error().message);
    target = static_cast<std::uint64_t>(*duration / std::chrono::milliseconds(1));
    if (!kv::check_ttl(target))
      throw CLI::ValidationError(name, "found \"" + text + "\", expected 100ms to 365d");
  };
  auto* option = app.add_option_function<std::string>(name, parse, description);
  if (target > 0) option->default_str(config::format_duration(std::chrono::milliseconds(target)));
  return option->type_name("DURATION");
}

}  // namespace paxledger::cli
