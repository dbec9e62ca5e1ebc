#include "terminal/options.hpp"

#include <fmt/format.h>

#include "config/quantities.hpp"
#include "config/typed_path.hpp"
#include "terminal/streams.hpp"

namespace paxledger::terminal {

CLI::Option* add_path(CLI::App& app, const std::string& name, std::string& target,
                      const std::string& description, std::string_view dash) {
  const auto resolve = [dash, is_option = name.starts_with('-')](std::string& text) {
    if (text == "-" && dash.empty()) return std::string("needs a path, and cannot use a pipe");
    if (is_option && text.starts_with("--")) {
      return fmt::format("found {0}, expected a path; write ./{0} if it is one", text);
    }
    if (text == "-") text = dash;
    // A shell leaves the tilde of --file=~/x alone.
    std::error_code unknown;
    if (text.starts_with("~/") && !std::filesystem::exists("~", unknown)) {
      const auto path = config::expand_home(text);
      if (!path) return path.error().message;
      text = *path;
    }
    return std::string();
  };
  return app.add_option(name, target, description)
      ->type_name(dash.empty() ? "PATH" : "FILE")
      ->transform(CLI::Validator(resolve, ""));
}

CLI::Option* add_connection_options(CLI::App& app, CommonOptions& common) {
  auto* file = add_path(app, "-f,--file,--credentials", common.file,
                        "Configuration of the cluster [./cluster.yaml]", kStandardInput);
  app.add_option("--endpoint,--endpoints", common.endpoints,
                 "Client address of a node, HOST:PORT; repeatable")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_duration(app, "--timeout", common.timeout,
               "How long to wait for an answer [5s; status of a node: 1s]");
  return file;
}

CLI::Option* add_duration(CLI::App& app, const std::string& name, Duration& target,
                          const std::string& description) {
  const auto parse = [&target, name](const std::string& text) {
    const auto duration = config::parse_duration_or_seconds(text);
    if (!duration) throw CLI::ValidationError(name, duration.error().message);
    target = *duration;
  };
  auto* option = app.add_option_function<std::string>(name, parse, description);
  option->type_name("DURATION");
  if (target > Duration::zero()) option->default_str(config::format_duration(target));
  return option;
}

CLI::Option* add_delay(CLI::App& app, const std::string& name, Duration& target,
                       const std::string& description) {
  return add_duration(app, name, target, description)->check([](const std::string& text) {
    const auto delay = config::parse_duration(text);
    return delay ? std::string() : delay.error().message;
  });
}

}  // namespace paxledger::terminal
