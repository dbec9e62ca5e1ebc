// trace: prints the messages between the nodes, and the blocks that they apply.
#include <fmt/format.h>

#include <ctime>
#include <iostream>
#include <thread>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "operations/tracer/tracer.hpp"
#include "tools/cli/cluster/node_names.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/coordination/waiting.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// The pages of the nodes arrive one after the other. Events wait this long, to be put in order.
constexpr std::uint64_t kSortingMicroseconds = 100'000;

struct TraceArguments {
  std::string node = "all";
  bool heartbeats = false;
  bool disk = false;
  std::optional<std::size_t> limit;
};

// E.g. "14:07:05.120", in the zone of this machine.
std::string time_of_day(Timestamp time) {
  const auto seconds = static_cast<std::time_t>(time.microseconds() / 1'000'000);
  std::tm local{};
  ::localtime_r(&seconds, &local);
  return fmt::format("{:02}:{:02}:{:02}.{:03}", local.tm_hour, local.tm_min, local.tm_sec,
                     time.microseconds() / 1000 % 1000);
}

std::string traced_text(const trace::Event& event) {
  const std::string node = event.node == kNobody ? "?" : std::to_string(event.node.value());
  return time_of_day(event.time) + "  node " + node + " " + trace::line_of(event);
}

std::string traced_json(const trace::Event& event) {
  const trace::Summary& summary = event.summary;
  Json reported = Json::array();
  for (const trace::Reported& each : summary.reported) {
    reported.push_back({{"slot", each.slot.value()},
                        {"ballot", to_string(each.ballot)},
                        {"commands", each.commands}});
  }
  return dump({{"time", format_time(event.time.microseconds())},
               {"event", to_string(event.kind)},
               {"node", event.node.value()},
               {"peer", event.peer.value()},
               {"id", event.id},
               {"name", event.name},
               {"ballot", summary.ballot.is_none() ? "" : to_string(summary.ballot)},
               {"slot", summary.slot.value()},
               {"commands", summary.commands},
               {"reported", reported},
               {"note", summary.note}});
}

Result<std::vector<std::size_t>> traced_endpoints(const CommonOptions& options,
                                                  Connection& connection, const std::string& name) {
  if (name == "all") return connection.select(std::nullopt);
  ASSIGN_OR_RETURN(named, names_at(options, connection).resolve({name}));
  std::vector<std::size_t> endpoints;
  for (const NodeId node : named.front().nodes) {
    ASSIGN_OR_RETURN(selected, connection.select(node.value()));
    endpoints.push_back(selected.front());
  }
  return endpoints;
}

Result<std::unique_ptr<tracer::Tracer>> start_tracer(const CommonOptions& options,
                                                     const TraceArguments& arguments) {
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(endpoints, traced_endpoints(options, connection, arguments.node));
  tracer::Settings settings{.heartbeats = arguments.heartbeats};
  for (const std::size_t endpoint : endpoints) {
    const auto& configuration = connection.configuration;
    settings.targets.push_back(
        {endpoint, configuration ? configuration->nodes[endpoint].id : kNobody});
  }
  return tracer::Tracer::start(connection.client->options(), std::move(settings));
}

Result<ExitCode> trace_nodes(const CommonOptions& options, const TraceArguments& arguments) {
  EndSignals signals{SIGINT, SIGTERM};
  const Timestamp began = os::wall_now();
  ASSIGN_OR_RETURN(tracing, start_tracer(options, arguments));
  std::size_t left = arguments.limit.value_or(SIZE_MAX);
  for (bool is_last = false; !is_last && left > 0;) {
    std::this_thread::sleep_for(2 * tracer::Tracer::kInterval);
    is_last = signals.arrived() != 0;
    RETURN_IF_ERROR(tracing->check_allowed());
    if (const auto answered = tracing->check_any_answered(); !answered) {
      if (tracing->has_reached(began)) return answered.error();
      continue;
    }
    const std::uint64_t now_us = os::wall_now().microseconds();
    const Timestamp until(is_last ? now_us : now_us - kSortingMicroseconds);
    for (const trace::Event& event : tracing->take(until)) {
      if (left == 0 || (event.is_of_disk() && !arguments.disk)) continue;
      --left;
      std::cout << (options.json() ? traced_json(event) : traced_text(event)) << '\n';
    }
    RETURN_IF_ERROR(flush_output());
  }
  return exit_code_after(signals, arguments.limit);
}

}  // namespace

void add_trace_command(CommandLine& line) {
  const auto arguments = std::make_shared<TraceArguments>();
  Command& command = line.add("trace", "Print the messages of Paxos as the nodes exchange them",
                              trace_nodes, arguments);
  command.option("--node", arguments->node, "An id, `leader`, `follower`, `random`, or a site");
  command.option("--heartbeats", arguments->heartbeats, "Also show heartbeats");
  command.option("--disk", arguments->disk, "Also show when a node writes and syncs its log");
  add_limit(command, arguments->limit, "events");
  command.example("Print the next ten events of node 2, heartbeats too",
                  "paxledger trace --node 2 --heartbeats --limit 10");
}

}  // namespace paxledger::cli
