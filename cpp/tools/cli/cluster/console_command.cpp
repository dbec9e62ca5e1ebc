// console: serves the web console (console/) until Ctrl-C.
#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "base/try.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/history/into_etcd.hpp"
#include "tools/console/console.hpp"
#include "tools/console/web_server.hpp"

namespace paxledger::cli {
namespace {

struct ConsoleArguments {
  std::uint16_t port = 7300;
  std::string listen;  // HOST:PORT; empty: no audience
  bool allow_undo = false;
  etcd_undo::Options into_etcd;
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
Result<config::Address> audience_address(std::string_view text) {
  auto address = text.ends_with(":0") ? net::parse_address(text.substr(0, text.size() - 2), 0)
                                      : net::parse_address(text);
  if (address) return address;
  return Error{ErrorCode::configuration,
               fmt::format("invalid address '{}': {}; expected HOST:PORT, e.g. 192.168.1.20:7400",
                           text, address.error().message)};
}

Result<ExitCode> run_console(const CommonOptions& options, const ConsoleArguments& arguments) {
  ASSIGN_OR_RETURN(cluster, local_cluster(options));
  std::optional<config::Address> audience;
  if (!arguments.listen.empty()) {
    ASSIGN_OR_RETURN(address, audience_address(arguments.listen));
    audience = address;
  }
  const EndSignals signals;
  std::signal(SIGCHLD, SIG_IGN);  // nodes that it starts leave no zombies

  ASSIGN_OR_RETURN(console, console::Console::open(cluster->configuration(), arguments.into_etcd));
  // Only a page with the secret link may write into etcd.
  const bool has_link = arguments.allow_undo || arguments.into_etcd.is_on;
  const auto rights = has_link ? console::Rights::undo : console::Rights::all;
  ASSIGN_OR_RETURN(server,
                   console::WebServer::open(*console, {"127.0.0.1", arguments.port}, rights));
  Json urls{{"url", server->url_without_token()}};
  std::string text = "console: " + server->url_without_token();
  if (has_link) {
    const std::string link = server->url() + "#changes";
    urls["undo_url"] = link;
    text += "\nto undo, keep this link secret: " + link;
  }
  std::unique_ptr<console::WebServer> watched;
  if (audience) {
    ASSIGN_OR_RETURN(opened, console::WebServer::open(*console, *audience, console::Rights::watch));
    watched = std::move(opened);
    urls["audience_url"] = watched->url();
    text += "\nfor an audience, which can only watch: " + watched->url();
  }
  print(options, urls, text);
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
  command.option("--allow-undo", arguments->allow_undo,
                 "Print a secret link that may undo; refuse all other changes");
  add_into_etcd_options(command, arguments->into_etcd);
  command.option("--end-with-input", arguments->end_with_input,
                 "End when standard input does, for programs that start it");
  command.example("Serve it on a free port, and print the URL", "paxledger console --port 0");
}

}  // namespace paxledger::cli
