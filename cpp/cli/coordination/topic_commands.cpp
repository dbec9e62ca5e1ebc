// publish, subscribe and topic.
#include <fmt/format.h>

#include <iostream>

#include "cli/coordination/waiting.hpp"
#include "cli/keys/key_options.hpp"
#include "cli/terminal.hpp"
#include "client/coordination/overview.hpp"
#include "client/coordination/topics.hpp"
#include "config/quantities.hpp"

namespace paxledger::cli {
namespace {

struct TopicArguments {
  std::string name;
  std::string value;
  std::optional<std::string> group;
  bool skips_old = false;
  std::optional<std::size_t> limit;
  std::uint64_t ttl_ms = 10'000;
  std::optional<std::uint64_t> keep;
  std::uint64_t keep_for_ms = 0;
  bool keeps_all = false;
};

Result<Connection> connect_to_topic(const CommonOptions& options, const TopicArguments& arguments) {
  auto checked = recipes::check_name("topic", arguments.name);
  if (checked && arguments.group) checked = recipes::check_name("group", *arguments.group);
  return checked ? connect(options) : checked.error();
}

Result<ExitCode> publish(const CommonOptions& options, const TopicArguments& arguments) {
  const auto connection = connect_to_topic(options, arguments);
  if (!connection) return connection.error();
  auto value = value_or_input(arguments.value);
  if (!value) return value.error();
  const client::Outcome outcome = client::await([&](const auto& done) {
    client::Topic(arguments.name).publish(*connection->client, *value, {}, done);
  });
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  return print(options, {{"revision", outcome.revision.value()}},
               fmt::format("published to {}, revision {}", shorten(arguments.name),
                           outcome.revision.value()));
}

// `attempt` is 0 without a group.
void print_message(const CommonOptions& options, Revision revision, std::string_view value,
                   std::uint64_t attempt) {
  Json json{{"revision", revision.value()}};
  set_bytes(json, "value", value);
  if (attempt != 0) json["attempt"] = attempt;
  std::cout << (options.json() ? dump(json) : escape(value)) << '\n';
}

// A message is acknowledged once it is written out.
Result<void> read_in_group(const CommonOptions& options, const TopicArguments& arguments,
                           client::Client& client, EndSignals& signals) {
  client::Member member(client, arguments.name, *arguments.group, arguments.ttl_ms,
                        arguments.skips_old);
  for (std::size_t left = arguments.limit.value_or(SIZE_MAX); left > 0; --left) {
    const auto hold = std::make_shared<client::Hold>(client);
    const client::Outcome taken =
        await_hold(*hold, signals, [&](const auto& done) { member.take(*hold, false, {}, done); });
    if (!taken.ok()) return signals.arrived() != 0 ? Result<void>() : taken.error();
    const recipes::Claim claim = hold->claim();
    auto written = flush_output();
    if (written) print_message(options, claim.message, claim.value, claim.attempt);
    if (written) written = flush_output();
    if (!written) return release_hold(*hold), written;
    const auto acked =
        client::await([&](const auto& done) { client::acknowledge(client, *hold, done); });
    if (!acked.ok()) release_hold(*hold);  // the message comes again
  }
  return {};
}

Result<ExitCode> subscribe(const CommonOptions& options, const TopicArguments& arguments) {
  // A member of a group may have a message to give back.
  auto signals =
      arguments.group ? EndSignals{SIGINT, SIGTERM, SIGHUP} : EndSignals{SIGINT, SIGTERM};
  const auto connection = connect_to_topic(options, arguments);
  if (!connection) return connection.error();
  if (!arguments.group) {
    const auto print_change = [&](const client::Change& message) {
      print_message(options, message.entry.revision, message.entry.value, 0);
    };
    const auto messages = client::Topic(arguments.name).messages(arguments.skips_old);
    return follow_watch(*connection->client, {messages, print_change, arguments.limit}, signals);
  }
  const auto read = read_in_group(options, arguments, *connection->client, signals);
  if (!read) return read.error();
  return exit_code_after(signals);
}

Result<ExitCode> show_topic(const CommonOptions& options, const TopicArguments& arguments) {
  const auto connection = connect_to_topic(options, arguments);
  if (!connection) return connection.error();
  if (arguments.keep || arguments.keep_for_ms != 0 || arguments.keeps_all) {
    const recipes::Retention retention{arguments.keep.value_or(0), arguments.keep_for_ms};
    const auto set = client::await([&](const auto& done) {
      client::Topic(arguments.name).retain(*connection->client, retention, done);
    });
    if (!set.ok()) return report(options, set.error(), set.outcome_unknown);
  }
  const auto status = client::topic_status(*connection->client, arguments.name);
  if (!status) return status.error();
  const auto [keep, keep_for_ms] = status->retention;
  Json json{{"messages", status->messages},
            {"keep", keep},
            {"keep_for_ms", keep_for_ms},
            {"groups", Json::array()}};
  std::string text =
      fmt::format("{} message{}; keeps {}", status->messages, status->messages == 1 ? "" : "s",
                  keep == 0 ? "all" : fmt::format("the newest {}", keep));
  if (keep_for_ms != 0)
    text += " for " + config::format_duration(std::chrono::milliseconds(keep_for_ms));
  Rows rows{{"GROUP", "BACKLOG", "OPEN"}};
  for (const auto& [name, backlog, open] : status->groups) {
    Json& group = json["groups"].emplace_back();
    set_bytes(group, "name", name);
    group.update({{"backlog", backlog}, {"open", open}});
    rows.push_back({shorten(name), std::to_string(backlog), std::to_string(open)});
  }
  return print(options, json, rows.size() == 1 ? text : text + "\n" + format_table(rows));
}

}  // namespace

void add_topic_commands(CommandLine& line) {
  const auto topic = std::make_shared<TopicArguments>();
  const auto add = [&](const char* name, const char* description, auto run) {
    CLI::App* app = line.add(line.app, name, description, run, topic);
    app->add_option("topic", topic->name)->required();
    return app;
  };
  const auto at_least_one = CLI::Range(std::uint64_t{1}, UINT64_MAX).description("");
  line.inputs.push_back(
      add("publish", "Add a message to a topic", publish)
          ->add_option("value", topic->value, "The message; - reads standard input")
          ->required());

  auto* app = add("subscribe", "Print the messages of a topic, one per line", subscribe);
  auto* group = app->add_option("--group", topic->group, "Share them with its members, and resume");
  app->add_flag("--new", topic->skips_old,
                "Leave out the present ones; of a group, when it is new");
  app->add_option("--limit", topic->limit, "End after so many")->check(at_least_one);
  add_ttl(*app, "--ttl", topic->ttl_ms, "Another member gets a message so long after a crash")
      ->needs(group);

  app = add("topic", "Show a topic and its groups, or set how long it keeps messages", show_topic);
  auto* keep =
      app->add_option("--keep", topic->keep, "Only the newest so many")->check(at_least_one);
  auto* keep_for = add_ttl(*app, "--keep-for", topic->keep_for_ms, "Each later one for so long");
  app->add_flag("--keep-all", topic->keeps_all, "No limit")->excludes(keep, keep_for);
}

}  // namespace paxledger::cli
