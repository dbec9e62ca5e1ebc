#include "etcd/program/flags.hpp"

#include <CLI/CLI.hpp>

#include "config/argument_checks.hpp"
#include "config/quantities.hpp"
#include "etcd/program/option_sources.hpp"
#include "terminal/options.hpp"

namespace paxledger::etcd {
namespace {

void add_own_flags(CLI::App& app, Flags& flags) {
  terminal::add_connection_options(app, flags.common);
  app.get_option("--timeout")
      ->description("How long to wait for an answer [" + config::format_duration(kRequestTime) +
                    "]");
  app.add_option("--listen", flags.listen,
                 "Address for clients of etcd; off loopback it needs TLS and client certificates")
      ->type_name("HOST:PORT")
      ->default_str(kDefaultListen);
  app.add_flag("--insecure", flags.server.is_insecure,
               "Serve clients without certificates off loopback too, also over plain HTTP");
  app.add_flag("--require-auth", flags.front.require_auth,
               "Serve nobody while authentication is off");
  app.add_flag("--check", flags.checks,
               "Say which of etcd's options are obeyed, harmless or refused, and start nothing");
  app.add_flag("--describe-api", flags.describes)->group("");
  // `paxledger up` uses these.
  app.add_option("--die-with-parent", flags.parent)->group("");
  app.add_option("--member-url", flags.front.own_url)->group("");
  app.add_flag("--ignore-environment")->group("");
}

const char* placeholder_of(EtcdOption::Type type) {
  switch (type) {
    case EtcdOption::Type::list:
      return "NAME,…";
    case EtcdOption::Type::urls:
      return "URL,…";
    case EtcdOption::Type::path:
      return "PATH";
    case EtcdOption::Type::number:
      return "UINT";
    case EtcdOption::Type::duration:
      return "DURATION";
    default:
      return "TEXT";
  }
}

// These appear in the help, but take_etcd_arguments() keeps them from the parser.
void describe_etcd_options(CLI::App& app) {
  for (const EtcdOption& option : etcd_options()) {
    if (option.verdict != Verdict::obeyed) continue;
    const std::string name = std::string("--").append(option.name);
    const std::string help(option.note);
    if (option.type == EtcdOption::Type::boolean) {
      app.add_flag(name)->description(help);
    } else {
      app.add_option(name)->description(help)->type_name(placeholder_of(option.type));
    }
  }
  app.footer(
      "The options from --config-file on are etcd's, and can be variables such as ETCD_NAME.\n"
      "--check alone lists all options of etcd.");
}

}  // namespace

std::optional<int> parse_flags(Flags& flags, std::vector<std::string> arguments) {
  CLI::App app("Serve etcd's API, for programs that were written for etcd", "paxledger etcd");
  add_own_flags(app, flags);
  for (const CLI::Option* const option : app.get_options()) {
    const std::vector<std::string>& names = option->get_lnames();
    flags.own_names.insert(flags.own_names.end(), names.begin(), names.end());
  }
  config::check_arguments(app, {});
  describe_etcd_options(app);
  const std::vector<GivenOption> of_etcd = take_etcd_arguments(arguments, flags.own_names);
  try {
    app.parse(config::parser_input(arguments, {}));
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : static_cast<int>(terminal::ExitCode::usage);
  }
  if (app.count("--ignore-environment") == 0) flags.given = etcd_variables();
  flags.given.insert(flags.given.end(), of_etcd.begin(), of_etcd.end());
  return std::nullopt;
}

}  // namespace paxledger::etcd
