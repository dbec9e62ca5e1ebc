// bench: measures throughput and latency.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <iostream>
#include <memory>
#include <random>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/keys/reads.hpp"
#include "cmdline/terminal/end_signals.hpp"
#include "core/kv/transactions/transaction.hpp"
#include "operations/local_cluster/voters.hpp"
#include "tools/cli/commands.hpp"
#include "tools/cli/connection.hpp"
#include "tools/cli/load/load.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

// The names are in the order of the enumeration Workload.
constexpr std::array<std::string_view, 6> kWorkloads = {"put", "get",   "mixed",
                                                        "txn", "range", "batch"};

struct BenchArguments {
  std::string workload = "put";
  LoadPlan plan;
  std::size_t outstanding_max = 100'000;  // open loop
  std::size_t connections = 1;
  bool any_node = false;
  bool default_clients = false;
  bool overwrites = false;

  [[nodiscard]] const char* via() const {
    if (default_clients) return "default";
    return any_node ? "any" : "leader";
  }
};

// Opens a client for each connection. Errors: those of Client::connect().
Result<Clients> open_clients(Connection& connection, const BenchArguments& arguments) {
  client::Options to = connection.client->options();
  const std::size_t outstanding =
      arguments.plan.rate > 0 ? arguments.outstanding_max : arguments.plan.outstanding;
  to.outstanding_max = (outstanding + arguments.connections - 1) / arguments.connections;
  const auto begin_with = [&to](std::size_t endpoint) {
    std::rotate(to.endpoints.begin(), to.endpoints.begin() + static_cast<std::ptrdiff_t>(endpoint),
                to.endpoints.end());
  };
  to.balance = arguments.default_clients;
  if (!arguments.default_clients) to.order.clear();
  // At the leader no request is forwarded.
  if (!arguments.any_node && !arguments.default_clients) {
    const auto leader = local_cluster::find_leader(*connection.client);
    begin_with(leader ? leader->endpoint : 0);
  }
  Clients clients;
  for (std::size_t i = 0; i < arguments.connections; ++i) {
    ASSIGN_OR_RETURN(client, client::Client::connect(to));
    clients.push_back(std::move(client));
    if (arguments.any_node) begin_with(1 % to.endpoints.size());
  }
  return clients;
}

double ms(Duration duration) {
  return 1000 * seconds_of(duration);
}

Json errors_json(const LoadCounts& counts) {
  Json json = Json::object();
  for (const auto& [code, count] : counts.errors) json[std::string(to_string(code))] = count;
  return json;
}

Json result_json(const BenchArguments& arguments, const LoadResult& result) {
  const auto at = [&](double fraction) { return ms(result.latency.percentile(fraction)); };
  Json json{{"ok", result.all_completed()},
            {"workload", arguments.workload},
            {"loop", arguments.plan.rate > 0 ? "open" : "closed"}};
  if (arguments.plan.rate > 0) {
    json["rate"] = arguments.plan.rate;
    json["outstanding_max"] = arguments.outstanding_max;
  } else {
    json["outstanding"] = arguments.plan.outstanding;
  }
  json.update({{"connections", arguments.connections},
               {"via", arguments.via()},
               {"value_bytes", arguments.plan.value_bytes},
               {"keys", arguments.plan.keys},
               {"seconds", seconds_of(result.measured)},
               {"begun", result.counts.begun},
               {"completed", result.counts.completed},
               {"completed_late", result.completed_late},
               {"failed", result.counts.failed()},
               {"unfinished", result.counts.unfinished},
               {"oldest_unfinished_ms", ms(result.counts.oldest)},
               {"per_second", result.per_second()},
               {"latency_ms",
                {{"mean", ms(result.latency.mean())},
                 {"p50", at(0.5)},
                 {"p90", at(0.9)},
                 {"p99", at(0.99)},
                 {"p99.9", at(0.999)},
                 {"max", at(1)}}},
               {"errors", errors_json(result.counts)},
               {"warm_up",
                {{"completed", result.warm_up.completed},
                 {"failed", result.warm_up.failed()},
                 {"errors", errors_json(result.warm_up)}}}});
  return json;
}

// Returns a text such as "begun 9 = completed 7 + failed 1 + unfinished 1".
std::string sum_text(const LoadCounts& counts) {
  std::string text =
      fmt::format("begun {} = completed {} + failed {} + unfinished {}", counts.begun,
                  counts.completed, counts.failed(), counts.unfinished);
  if (counts.unfinished > 0) text += fmt::format(" (oldest {:.2f} ms)", ms(counts.oldest));
  return text;
}

std::string result_text(const BenchArguments& arguments, const LoadResult& result) {
  const auto at = [&](double fraction) {
    return fmt::format("{:.2f}", ms(result.latency.percentile(fraction)));
  };
  const std::string loop = arguments.plan.rate > 0
                               ? fmt::format("open, {}/s", arguments.plan.rate)
                               : fmt::format("closed, {} outstanding", arguments.plan.outstanding);
  return format_table(
             {{"WORKLOAD", "LOOP", "PER SECOND", "MEAN ms", "P50", "P90", "P99", "P99.9", "MAX"},
              {fmt::format("{} {}", arguments.workload, format_size(arguments.plan.value_bytes)),
               loop, fmt::format("{:.0f}", result.per_second()),
               fmt::format("{:.2f}", ms(result.latency.mean())), at(0.5), at(0.9), at(0.99),
               at(0.999), at(1)}}) +
         sum_text(result.counts) + "\n";
}

void print_errors(const char* when, const LoadCounts& counts) {
  for (const auto& [code, count] : counts.errors) {
    std::cerr << fmt::format("paxledger: {} requests failed{}: {}\n", count, when, to_string(code));
  }
}

void print_progress(const LoadProgress& progress) {
  std::cerr << fmt::format("{:6.1f} s  {:8} done, slowest {:8.2f} ms  {}{}\n",
                           seconds_of(progress.elapsed), progress.completed_since,
                           ms(progress.slowest_since), progress.warm_up ? "warm-up: " : "",
                           sum_text(progress.counts));
}

Result<LoadPlan> load_plan_of(const BenchArguments& arguments) {
  LoadPlan plan = arguments.plan;
  plan.workload =
      static_cast<Workload>(std::ranges::find(kWorkloads, arguments.workload) - kWorkloads.begin());
  // Within these limits, no request is refused at once, and a batch fits into one transaction.
  constexpr std::size_t kManyValueBytesMax = 256;
  if (plan.workload > Workload::mixed &&
      (plan.keys < kBatchKeys || plan.value_bytes > kManyValueBytesMax)) {
    return Error{ErrorCode::configuration,
                 fmt::format("--workload {} needs at least {} keys, and values of at most {} bytes",
                             arguments.workload, kBatchKeys, kManyValueBytesMax)};
  }
  return plan;
}

// Draws a prefix that has no keys. Another run at the same time draws another one.
Result<std::string> unused_prefix(client::Client& db) {
  for (std::random_device random;;) {
    std::string prefix = fmt::format("bench/{:08x}/", random());
    const client::Outcome found = client::await([&](const auto& done) {
      client::count(db, kv::KeyRange::of_prefix(prefix), kv::Consistency::linearizable, {}, {},
                    done);
    });
    if (!found.ok()) return found.error();
    if (found.count == 0) return prefix;
  }
}

struct Measurement {
  client::Outcome start;  // If it is a failure, there was no load.
  LoadResult result;
};

// The clients of the load end with this function, so no late put follows the deletion of the keys.
Measurement measure(Connection& connection, const BenchArguments& arguments, const LoadPlan& plan) {
  client::Outcome filled = fill(*connection.client, plan);
  if (!filled.ok() || plan.should_stop()) return {std::move(filled)};
  const Result<Clients> clients = open_clients(connection, arguments);
  if (!clients) return {client::Outcome::of(clients.error())};
  LoadResult result = run_load(*clients, plan, print_progress);
  for (const auto& client : *clients) client->begin_close();  // all at the same time
  return {.result = std::move(result)};
}

ExitCode delete_bench_keys(client::Client& db, const std::string& prefix) {
  const kv::KeyRange range = kv::KeyRange::of_prefix(prefix);
  const kv::Step remove{kv::Step::Kind::remove, kv::Keys::of(range)};
  const client::Outcome outcome = client::await([&](const auto& done) {
    db.commit(kv::TransactionWriter().then(remove).encode(), {}, done);
  });
  // A user who may not delete the keys could not write them either.
  if (outcome.ok() || outcome.code == ErrorCode::unauthorized) return exit_code_of(outcome.code);
  say(fmt::format("cannot delete the keys of the benchmark: {}. Run `paxledger delete --prefix {}`",
                  outcome.error().message, prefix));
  return exit_code_of(outcome.code);
}

// A shell ends its script only if the step died of the signal.
void die_of_signal(int signal) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, signal);
  ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  std::raise(signal);
}

Result<ExitCode> bench(const CommonOptions& options, const BenchArguments& arguments) {
  ASSIGN_OR_RETURN(plan, load_plan_of(arguments));
  terminal::EndSignals signals{SIGINT, SIGTERM, SIGHUP};
  plan.should_stop = [&signals] { return signals.arrived() != 0; };
  ASSIGN_OR_RETURN(connection, connect(options));
  client::Client& db = *connection.client;
  ASSIGN_OR_RETURN(prefix,
                   arguments.overwrites ? Result<std::string>("bench/") : unused_prefix(db));
  plan.prefix = std::move(prefix);
  const auto [start, result] = measure(connection, arguments, plan);
  const ExitCode deleted = arguments.overwrites ? ExitCode::ok : delete_bench_keys(db, plan.prefix);
  if (const int signal = signals.arrived()) {
    db.close();
    die_of_signal(signal);
  }
  if (!start.ok()) return report(options, start.error(), start.outcome_unknown);
  print(options, result_json(arguments, result), result_text(arguments, result));
  print_errors(" in the warm-up", result.warm_up);
  print_errors("", result.counts);
  return result.all_completed() ? deleted : result.exit_code();
}

}  // namespace

void add_bench_command(CommandLine& line) {
  const auto arguments = std::make_shared<BenchArguments>();
  LoadPlan& plan = arguments->plan;
  Command& command = line.add("bench", "Measure throughput and latency", bench, arguments);
  Option& workload =
      command.option("--workload,--operation", arguments->workload, "Kind of requests");
  workload.choices.assign(kWorkloads.begin(), kWorkloads.end());
  command.option("--outstanding", plan.outstanding, "Closed loop: concurrent requests")
      .between(1, 4096);
  command.option("--rate", plan.rate, "Open loop: requests started per second")
      .between(0.1, 1e6)
      .excludes({"--outstanding"});
  command
      .option("--outstanding-max", arguments->outstanding_max,
              "Open loop: concurrent requests at most; others fail as `overloaded`")
      .between(1, 1'000'000)
      .needs("--rate");
  command.option("--duration", plan.duration, "Measured time");
  command.option("--warm-up", plan.warm_up, "Time before that");
  command.option("--grace", plan.grace, "How long to wait for the last requests");
  command.option("--value-bytes,--value-size", plan.value_bytes, "Size of a value, such as 4KiB")
      .in_bytes()
      .between(0, 2 << 20);
  command.option("--keys", plan.keys, "Number of keys").between(1, 100'000'000);
  command
      .option("--connections", arguments->connections, "Clients, each with a connection of its own")
      .between(1, 256);
  command.option("--any-node", arguments->any_node, "Ask all nodes instead of the leader");
  command
      .option("--default-clients", arguments->default_clients,
              "Let each client choose its node, as that of a program does")
      .excludes({"--any-node"});
  command.option("--fresh-values", plan.has_fresh_values, "Put new random bytes each time");
  command.option("--overwrite", arguments->overwrites,
                 "Overwrite the keys bench/00000000 and so on, and leave them there");
  command.example("Measure the latency of 200 writes a second",
                  "paxledger bench --rate 200 --duration 1s");
}

}  // namespace paxledger::cli
