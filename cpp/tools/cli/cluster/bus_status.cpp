#include "tools/cli/cluster/bus_status.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "base/try.hpp"
#include "network/config/secrets.hpp"
#include "operations/local_cluster/companions/zeromq_front.hpp"
#include "servers/zeromq/monitor/metrics.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

constexpr std::size_t kSubscriberRowsMax = 20;

std::optional<Duration> history_age(const Connection& connection) {
  return connection.configuration ? connection.configuration->history.age_max : std::nullopt;
}

Result<std::string> read_front_token(const std::string& file) {
  if (file.empty()) return std::string();
  ASSIGN_OR_RETURN(token, config::read_secret(file));
  if (!token.empty()) return token;
  return Error{ErrorCode::configuration, "--zeromq-token-file: found no token in " + file};
}

}  // namespace

void add_bus_options(Command& command, BusArguments& arguments) {
  command
      .option("--zeromq", arguments.fronts, "Also show the ZeroMQ front with this --http address")
      .shown_as("HOST:PORT");
  command.option("--zeromq-token-file", arguments.token_file, "The token of those fronts")
      .input()
      .needs("--zeromq");
  command.option("--subscriber-metrics", arguments.wants_metrics,
                 "Print only the metrics of named subscribers, for Prometheus");
}

Result<health::BusReport> read_bus(const Connection& connection, const BusArguments& arguments,
                                   const health::Health& health) {
  ASSIGN_OR_RETURN(token, read_front_token(arguments.token_file));
  std::vector<health::FrontReport> fronts;
  if (connection.configuration) fronts = local_cluster::ask_fronts(*connection.configuration);
  for (const std::string& text : arguments.fronts) {
    const auto address = net::parse_address(text.substr(text.starts_with("http://") ? 7 : 0));
    if (!address) {
      return Error{ErrorCode::configuration,
                   fmt::format("--zeromq: expected an address such as 127.0.0.1:7190, but {}",
                               address.error().message)};
    }
    fronts.push_back(health::ask_front(*address, token));
  }
  return health::read_topics(*connection.client, health, history_age(connection),
                             std::move(fronts));
}

bool all_fronts_run(const health::BusReport& report) {
  return std::ranges::all_of(report.fronts, [](const health::FrontReport& front) {
    return front.state == health::FrontReport::State::running;
  });
}

std::string bus_text(const health::Health& health) {
  std::string text;
  if (!health.bus.entries.empty()) text += format_table(health.bus.entries) + "\n";
  Rows subscribers = health.bus.subscribers;
  if (subscribers.empty()) return text;
  const std::size_t all = subscribers.size() - 1;
  if (all <= kSubscriberRowsMax) return text + format_table(subscribers) + "\n";
  subscribers.resize(kSubscriberRowsMax + 1);
  return text + format_table(subscribers) +
         fmt::format("and {} more; `paxledger topic` shows all\n\n", all - kSubscriberRowsMax);
}

Result<ExitCode> print_subscriber_metrics(const Connection& connection) {
  using Listing = Result<std::vector<client::SubscriberStatus>>;
  ASSIGN_OR_RETURN(subscribers, client::await<Listing>([&](const auto& done) {
                     client::list_subscribers(*connection.client,
                                              {.history = history_age(connection)}, {}, done);
                   }));
  std::cout << zeromq::subscriber_metrics(subscribers);
  return ExitCode::ok;
}

std::string entry_lines(const config::Configuration& configuration) {
  std::string lines;
  for (const config::ZeromqEntry& entry : config::zeromq_entries_here(configuration)) {
    lines += fmt::format("\nZeroMQ: topic {} {} {}", escape(entry.topic),
                         entry.connects ? "connects to" : "at", escape(entry.address.text()));
    if (!entry.group.empty()) lines += ", group " + escape(entry.group);
    if (!entry.subscriber.empty()) lines += ", subscriber " + escape(entry.subscriber);
  }
  return lines;
}

}  // namespace paxledger::cli
