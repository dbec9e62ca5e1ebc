#include "servers/etcd/program/flags.hpp"

#include <iostream>

#include "cmdline/arguments/completion.hpp"
#include "cmdline/arguments/parser.hpp"
#include "cmdline/terminal/connection_options.hpp"
#include "cmdline/terminal/escape.hpp"
#include "cmdline/terminal/local_users_option.hpp"
#include "network/config/quantities.hpp"
#include "servers/etcd/program/option_sources.hpp"

namespace paxledger::etcd {
namespace {

void add_own_flags(arguments::Command& program, Flags& flags) {
  terminal::add_connection_options(program, flags.common);
  program.option_named("--timeout").help =
      "How long to wait for an answer [" + config::format_duration(kRequestTime) + "]";
  arguments::Option& listen = program.option(
      "--listen", flags.listen,
      "Address for clients of etcd; off loopback it needs TLS and client certificates");
  listen.type = "HOST:PORT";
  listen.default_text = kDefaultListen;
  program.option("--insecure", flags.server.is_insecure,
                 "Serve clients without certificates off loopback too, also over plain HTTP");
  terminal::add_local_users_option(program, flags.local_users);
  program.option("--require-auth", flags.front.require_auth,
                 "Serve nobody while authentication is off");
  program
      .option("--auth-record", flags.auth_record,
              "Where the front remembers that authentication was on [FILE.etcd-auth]")
      .path();
  program.option("--check", flags.checks,
                 "Say which of etcd's options are obeyed, harmless or refused, and start nothing");
  program.option("--describe-api", flags.describes, "").hidden();
  // `paxledger up` uses these.
  program.option("--die-with-parent", flags.parent, "").hidden();
  program.option("--member-url", flags.front.own_url, "").hidden();
  program.option("--node-url", flags.node_urls, "").hidden();
  program.flag("--ignore-environment", "").hidden();
}

const char* placeholder_of(EtcdOption::Type type) {
  switch (type) {
    case EtcdOption::Type::list:
      return "NAME,...";
    case EtcdOption::Type::urls:
      return "URL,...";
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

// etcd's options appear in the help, but take_etcd_arguments() keeps them from the parser.
void describe_etcd_options(arguments::Command& program) {
  for (const EtcdOption& option : etcd_options()) {
    if (option.verdict != Verdict::obeyed) continue;
    const std::string name = std::string("--").append(option.name);
    if (option.type == EtcdOption::Type::boolean) {
      program.flag(name, option.note);
    } else {
      program.option(name, option.note).shown_as(placeholder_of(option.type));
    }
  }
  program.notes =
      "The options from --config-file on are etcd's, and can be variables such as ETCD_NAME. "
      "--check alone lists all options of etcd.";
}

}  // namespace

std::optional<int> parse_flags(Flags& flags, std::vector<std::string> arguments) {
  arguments::Command program("paxledger etcd",
                             "Serve etcd's API, for programs that were written for etcd");
  program.example("Serve the cluster of this folder", "paxledger etcd --listen 127.0.0.1:2379");
  add_own_flags(program, flags);
  flags.own_names = {"help", "help-man"};
  for (const arguments::Option& option : program.options) {
    for (const std::string& name : option.names) {
      if (name.starts_with("--")) flags.own_names.push_back(name.substr(2));
    }
  }
  describe_etcd_options(program);
  std::vector<GivenOption> of_etcd;
  if (arguments.empty() || arguments.front() != arguments::kCompleteWord)
    of_etcd = take_etcd_arguments(arguments, flags.own_names);
  const auto parsed = arguments::parse(program, arguments);
  if (!parsed) {
    std::cerr << "paxledger etcd: " << terminal::escape_message(parsed.error().message) << "\n";
    return static_cast<int>(terminal::ExitCode::usage);
  }
  if (parsed->answer) {
    std::cout << *parsed->answer;
    return 0;
  }
  if (!program.has("--ignore-environment")) flags.given = etcd_variables();
  flags.given.insert(flags.given.end(), of_etcd.begin(), of_etcd.end());
  return std::nullopt;
}

}  // namespace paxledger::etcd
