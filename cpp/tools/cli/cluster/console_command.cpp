// console: serves the web console (console/) until Ctrl-C.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <csignal>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "cmdline/terminal/local_users_option.hpp"
#include "network/config/secrets.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/into_etcd.hpp"
#include "tools/console/console.hpp"
#include "tools/console/token.hpp"
#include "tools/console/web_server.hpp"

namespace paxledger::cli {
namespace {

struct ConsoleArguments {
  std::uint16_t port = 7300;
  std::string listen;   // HOST:PORT; empty: no audience
  std::string publish;  // HOST:PORT, in place of `port`
  std::string token_file;
  std::vector<std::string> local_users;
  bool allow_undo = false;
  undo::Options into_etcd;
  bool end_with_input = false;
};

// Ends this process as Ctrl-C does, once standard input ends.
void terminate_at_end_of_input() {
  std::thread([] {
    while (std::cin.get() != std::char_traits<char>::eof()) {
    }
    ::kill(::getpid(), SIGTERM);
  }).detach();
}

// Port 0 is any that is free.
Result<config::Address> listening_address(std::string_view text) {
  auto address = text.ends_with(":0") ? net::parse_address(text.substr(0, text.size() - 2), 0)
                                      : net::parse_address(text);
  if (address) return address;
  return Error{ErrorCode::configuration,
               fmt::format("invalid address '{}': {}; expected HOST:PORT, e.g. 192.168.1.20:7400",
                           text, address.error().message)};
}

// The token is part of a link, so it must have no character that needs escaping.
Result<std::string> read_token(const std::string& file) {
  constexpr std::size_t kCharactersMin = 16;
  ASSIGN_OR_RETURN(token, config::read_secret(file));
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_';
  };
  if (token.size() >= kCharactersMin && std::ranges::all_of(token, is_plain)) return token;
  return Error{ErrorCode::configuration, file +
                                             ": found no token of at least 16 letters, digits, - "
                                             "or _; `openssl rand -hex 16` makes one"};
}

// A server, and what the command prints of it.
struct Served {
  std::unique_ptr<console::WebServer> server;
  Json urls;
  std::string text;
};

Result<Served> serve_locally(console::Console& console, const config::Configuration& cluster,
                             const ConsoleArguments& arguments, bool may_undo) {
  ASSIGN_OR_RETURN(users, terminal::chosen_local_users(arguments.local_users, cluster.local_users));
  ASSIGN_OR_RETURN(guard, net::LocalGuard::open(users, net::LocalGuard::Setting::file_or_option));
  const auto rights = may_undo ? console::Rights::undo : console::Rights::all;
  ASSIGN_OR_RETURN(server, console::WebServer::open(console, {"127.0.0.1", arguments.port}, rights,
                                                    std::move(guard)));
  Json urls{{"url", server->url_without_token()}};
  std::string text = "console: " + server->url_without_token();
  if (cluster.has_keys()) {
    urls["token_url"] = server->url_with_token();
    if (!may_undo) text += "\nto see values, keep this link secret: " + server->url_with_token();
  }
  if (may_undo) {
    const std::string link = server->url() + "#changes";
    urls["undo_url"] = link;
    text += "\nto undo, keep this link secret: " + link;
  }
  return Served{std::move(server), std::move(urls), std::move(text)};
}

// The token of a file outlasts the process, so it is kept out of the log.
Result<Served> serve_published(console::Console& console, const ConsoleArguments& arguments,
                               bool may_undo) {
  const bool has_file = !arguments.token_file.empty();
  ASSIGN_OR_RETURN(address, listening_address(arguments.publish));
  ASSIGN_OR_RETURN(token, has_file ? read_token(arguments.token_file) : console::make_token());
  const auto rights = may_undo ? console::Rights::undo : console::Rights::watch;
  ASSIGN_OR_RETURN(server, console::WebServer::publish(console, address, rights, token));
  const std::string url = has_file ? server->url_without_token() : server->url();
  const std::string remark = has_file ? "its token is in " + escape_message(arguments.token_file)
                                      : "keep this link secret";
  return Served{std::move(server), Json{{"url", url}}, "console: " + url + "\n" + remark};
}

Result<ExitCode> run_console(const CommonOptions& options, const ConsoleArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, cluster_in_use(options));
  std::optional<config::Address> audience;
  if (!arguments.listen.empty()) {
    ASSIGN_OR_RETURN(address, listening_address(arguments.listen));
    audience = address;
  }
  const EndSignals signals;
  std::signal(SIGCHLD, SIG_IGN);  // nodes that it starts leave no zombies

  ASSIGN_OR_RETURN(console, console::Console::open(cluster->configuration(), arguments.into_etcd));
  // Only a page with the secret link may write into etcd.
  const bool may_undo = arguments.allow_undo || arguments.into_etcd.is_on;
  ASSIGN_OR_RETURN(served,
                   arguments.publish.empty()
                       ? serve_locally(*console, cluster->configuration(), arguments, may_undo)
                       : serve_published(*console, arguments, may_undo));
  std::unique_ptr<console::WebServer> watched;
  if (audience) {
    ASSIGN_OR_RETURN(opened,
                     console::WebServer::publish(*console, *audience, console::Rights::watch,
                                                 console::make_token()));
    watched = std::move(opened);
    served.urls["audience_url"] = watched->url();
    served.text += "\nfor an audience, which can only watch: " + watched->url();
  }
  print(options, served.urls, served.text);
  std::cout.flush();
  if (arguments.end_with_input) terminate_at_end_of_input();
  signals.wait();
  return ExitCode::ok;
}

}  // namespace

void add_console_command(CommandLine& line) {
  const auto arguments = std::make_shared<ConsoleArguments>();
  Command& command = line.add("console", "Show the cluster live in a browser, and undo changes",
                              run_console, arguments);
  command.option("--port", arguments->port, "Port on 127.0.0.1; 0: any that is free");
  command.option("--listen", arguments->listen,
                 "Another address, HOST:PORT, for people who may only watch");
  command
      .option("--publish", arguments->publish,
              "Serve at HOST:PORT instead, and demand a token of everybody")
      .excludes({"--port"});
  command.option("--token-file", arguments->token_file, "The file with that token [a random one]")
      .path()
      .needs("--publish");
  terminal::add_local_users_option(command, arguments->local_users).excludes({"--publish"});
  command.option("--allow-undo", arguments->allow_undo,
                 "Print a secret link that may undo; refuse all other changes");
  add_into_etcd_options(command, arguments->into_etcd);
  command.option("--end-with-input", arguments->end_with_input,
                 "End when standard input does, for programs that start it");
  command.example("Serve it on a free port, and print the URL", "paxledger console --port 0");
}

}  // namespace paxledger::cli
