// topic: shows topics with their groups and subscribers, and changes them.
#include <fmt/format.h>

#include <iostream>

#include "base/try.hpp"
#include "client/bus/topic_edits.hpp"
#include "network/config/quantities.hpp"
#include "tools/cli/coordination/topic_arguments.hpp"
#include "tools/cli/coordination/topic_subscribers.hpp"
#include "tools/cli/coordination/unfinished_jobs.hpp"
#include "tools/cli/history/past_options.hpp"

namespace paxledger::cli {
namespace {

struct TopicEdits : TopicArguments {
  std::string prefix;
  kv::Retention retention;
  bool keeps_all = false;
  std::optional<client::Topic::Action> action;
  std::optional<std::uint64_t> message;
  std::optional<std::size_t> limit;
  bool lists_dead = false;
  bool lists_delayed = false;
  bool purges = false;
  std::optional<std::uint64_t> first;  // of a purge
  std::optional<std::uint64_t> last;
  bool yes = false;
  bool dry_run = false;
  std::optional<std::uint64_t> cancelled;
  SubscriberEdit subscriber;
};

void note_on_topic(const CommonOptions& options, const std::string& text) {
  if (!options.json()) std::cerr << "paxledger: " << text << '\n';
}

std::string topic_count_text(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

Json topic_json(const kv::TopicStatus& topic, const Subscribers& subscribers) {
  Json json;
  set_bytes(json, "name", topic.name);
  json.update({{"messages", topic.messages},
               {"delayed", topic.delayed},
               {"keep", topic.retention.keep},
               {"keep_for_ms", topic.retention.keep_for_ms},
               {"until_acked", topic.retention.until_acked},
               {"is_default", topic.retention.is_default},
               {"bytes", topic.bytes},
               {"lost", topic.lost},
               {"groups", Json::array()},
               {"subscribers", subscribers_json(subscribers, topic.name)}});
  for (const kv::GroupStatus& each : topic.groups) {
    const auto age = client::oldest_age_of(each);
    Json& group = json["groups"].emplace_back();
    set_bytes(group, "name", each.name);
    group.update({{"backlog", each.backlog},
                  {"open", each.open()},
                  {"waiting", each.waiting()},
                  {"held", each.held},
                  {"delayed", each.delayed},
                  {"dead", each.dead},
                  {"is_blocked", each.is_blocked},
                  {"oldest_age_s", age ? Json(*age) : Json()}});
  }
  return json;
}

std::string age_cell(const kv::GroupStatus& group) {
  const auto age = client::oldest_age_of(group);
  return age ? seconds_cell(static_cast<std::uint64_t>(*age)) : "-";
}

// Adds the columns that both tables end with.
std::vector<std::string> with_counts(std::vector<std::string> row, const kv::GroupStatus& group) {
  for (const std::uint64_t count : {group.waiting(), group.held, group.delayed, group.dead})
    row.push_back(std::to_string(count));
  row.push_back(age_cell(group));
  return row;
}

std::string retention_text(const kv::Retention& retention) {
  const auto [keep, keep_for_ms, until_acked, is_default] = retention;
  if (is_default) return "keeps all that are not finished (the default)";
  std::string text = keep == 0 ? "keeps all" : fmt::format("keeps the newest {}", keep);
  if (keep_for_ms != 0)
    text += " for " + config::format_duration(std::chrono::milliseconds(keep_for_ms));
  return until_acked ? text + " until they are acknowledged" : text;
}

// Returns a line for each thing that the tables do not show. Each begins with a line break.
std::string topic_remarks(const kv::TopicStatus& topic) {
  std::string text;
  if (topic.lost > 0) {
    text += fmt::format("\nthe retention of {} has deleted {} that a group had not acknowledged",
                        shorten(topic.name), topic_count_text(topic.lost, "message"));
  }
  for (const kv::GroupStatus& group : topic.groups) {
    if (!group.is_blocked) continue;
    text += fmt::format(
        "\nthe group {} of {} gets no new messages, because too many have failed; use --retry-dead "
        "or --drop-dead",
        shorten(group.name), shorten(topic.name));
  }
  return text;
}

ExitCode print_topic(const CommonOptions& options, const kv::TopicStatus& topic,
                     const Subscribers& subscribers) {
  std::string text = topic_count_text(topic.messages, "message");
  if (topic.delayed != 0) text += fmt::format(" and {} delayed", topic.delayed);
  text += "; " + retention_text(topic.retention);
  if (topic.bytes != 0) text += "; takes " + format_size(topic.bytes);
  Rows rows{{"GROUP", "BACKLOG", "OPEN", "WAITING", "HELD", "DELAYED", "DEAD", "OLDEST"}};
  for (const kv::GroupStatus& group : topic.groups)
    rows.push_back(with_counts(
        {shorten(group.name), std::to_string(group.backlog), std::to_string(group.open())}, group));
  if (rows.size() > 1) text += "\n" + format_table(rows);
  return print(options, topic_json(topic, subscribers),
               text + subscribers_text(subscribers, false) + topic_remarks(topic));
}

ExitCode print_topics(const CommonOptions& options, const std::vector<kv::TopicStatus>& topics,
                      const Subscribers& subscribers) {
  Json json{{"topics", Json::array()}};
  Rows rows{{"TOPIC", "MESSAGES", "SIZE", "GROUP", "WAITING", "HELD", "DELAYED", "DEAD", "OLDEST"}};
  std::string remarks;
  for (const kv::TopicStatus& topic : topics) {
    json["topics"].push_back(topic_json(topic, subscribers));
    const std::string count =
        std::to_string(topic.messages) +
        (topic.delayed == 0 ? "" : fmt::format(" + {} delayed", topic.delayed));
    const std::string size = format_size(topic.bytes);
    remarks += topic_remarks(topic);
    if (topic.groups.empty())
      rows.push_back({shorten(topic.name), count, size, "-", "-", "-", "-", "-", "-"});
    for (const kv::GroupStatus& group : topic.groups)
      rows.push_back(with_counts({shorten(topic.name), count, size, shorten(group.name)}, group));
  }
  if (topics.empty()) return print(options, json, "no topics");
  return print(options, json, format_table(rows) + subscribers_text(subscribers, true) + remarks);
}

Result<ExitCode> print_dead(const CommonOptions& options, client::Client& client,
                            const TopicEdits& arguments) {
  Rows rows{{"MESSAGE", "ATTEMPTS", "VALUE", "ERROR"}};
  std::vector<std::size_t> widths;
  std::size_t left = arguments.limit.value_or(SIZE_MAX);
  for (Revision from(1); from != Revision(0) && left > 0;) {
    ASSIGN_OR_RETURN(page, client::await<Result<client::DeadPage>>([&](const auto& done) {
                       client::Topic(arguments.name).dead(client, *arguments.group, from, done);
                     }));
    for (const auto& [number, value, attempt, error] : page.messages) {
      if (left == 0) break;
      --left;
      Json json{{"revision", number.value()}, {"attempt", attempt}, {"error", error}};
      set_bytes(json, "value", value.view());
      if (options.json()) std::cout << dump(json) << '\n';
      rows.push_back({std::to_string(number.value()), std::to_string(attempt),
                      shorten(value.view()), escape(error)});
    }
    if (!options.json() && !rows.empty()) std::cout << trimmed(format_table(rows, widths)) << '\n';
    rows.clear();
    from = page.next;
  }
  return ExitCode::ok;
}

Result<ExitCode> print_delayed(const CommonOptions& options, client::Client& client,
                               const TopicEdits& arguments) {
  RETURN_IF_ERROR(find_topic(client, arguments.name));
  Rows rows{{"MESSAGE", "DUE IN", "VALUE"}};
  std::vector<std::size_t> widths;
  std::size_t left = arguments.limit.value_or(SIZE_MAX);
  std::string from;
  const auto read = [&](const auto& done) {
    client::Topic(arguments.name).delayed(client, from, done);
  };
  do {
    ASSIGN_OR_RETURN(page, client::await<Result<client::DelayedPage>>(read));
    for (const auto& [number, due, left_ms, value] : page.messages) {
      if (left == 0) break;
      --left;
      Json json{{"revision", number.value()}, {"due_in_ms", left_ms}};
      set_bytes(json, "value", value.view());
      if (options.json()) std::cout << dump(json) << '\n';
      rows.push_back(
          {std::to_string(number.value()), seconds_cell(left_ms / 1000), shorten(value.view())});
    }
    if (!options.json() && !rows.empty()) std::cout << trimmed(format_table(rows, widths)) << '\n';
    rows.clear();
    from = page.next;
  } while (!from.empty() && left > 0);
  return ExitCode::ok;
}

Result<ExitCode> cancel_message(const CommonOptions& options, client::Client& client,
                                const TopicEdits& arguments) {
  const std::uint64_t number = *arguments.cancelled;
  const client::Outcome outcome = client::await([&](const auto& done) {
    client::Topic(arguments.name).cancel(client, Revision(number), 0, done);
  });
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  if (outcome.count == 0) {
    return Error{ErrorCode::not_found,
                 fmt::format("{} has no delayed message {}; it may be due or cancelled already",
                             shorten(arguments.name), number)};
  }
  return print(options, {{"cancelled", number}}, fmt::format("cancelled message {}", number));
}

Result<ExitCode> purge_topic(const CommonOptions& options, client::Client& client,
                             const TopicEdits& arguments) {
  if (options.json() && !arguments.yes && !arguments.dry_run)
    return Error{ErrorCode::configuration, "with JSON output, add --yes or --dry-run"};
  const std::uint64_t first = arguments.first.value_or(0);
  const std::uint64_t last = arguments.last.value_or(UINT64_MAX);
  if (last < first) return Error{ErrorCode::configuration, "--last is below --first"};
  ASSIGN_OR_RETURN(topic, find_topic(client, arguments.name));
  std::uint64_t kept = 0;  // an estimate, because groups may keep different messages
  for (const kv::GroupStatus& group : topic.groups) {
    kept = std::max(kept, group.held + group.dead);
    if (group.dead == 0) continue;
    note_on_topic(
        options,
        fmt::format(
            "a purge leaves {} of the group {}; use --retry-dead GROUP or --drop-dead GROUP",
            topic_count_text(group.dead, "dead letter"), shorten(group.name)));
  }
  const std::uint64_t count = arguments.first
                                  ? std::min(topic.messages, last - first + 1)
                                  : topic.messages - std::min(kept, topic.messages) + topic.delayed;
  const std::string summary = fmt::format(
      "A purge of {} deletes {} that are neither held nor dead: {} {}.", shorten(topic.name),
      arguments.first ? fmt::format("the messages from {} to {}", first, last) : "all messages",
      arguments.first ? "at most" : "about", count);
  if (arguments.dry_run) return print(options, {{"would_purge", count}}, summary);
  if (!arguments.yes) RETURN_IF_ERROR(confirm(summary));

  const client::Outcome outcome = client::await([&](const auto& done) {
    client::Topic(arguments.name).purge(client, done, {Revision(first), Revision(last)});
  });
  if (!outcome.ok()) return report(options, outcome.error(), outcome.outcome_unknown);
  return print(options, {{"purged", outcome.count}},
               "purged " + topic_count_text(outcome.count, "message"));
}

// Asks if the edit would at once delete messages that a group has not finished.
Result<void> confirm_lost_jobs(const CommonOptions& options, client::Client& client,
                               const TopicEdits& arguments) {
  if (arguments.yes) return {};
  const bool deletes_group = arguments.action == client::Topic::Action::delete_group;
  ASSIGN_OR_RETURN(lost, count_lost_jobs(client, arguments.name, arguments.retention,
                                         deletes_group ? arguments.group : std::nullopt));
  if (lost.count == 0) return {};
  const std::string summary = fmt::format(
      "This deletes {} of {} that the group {} has not finished.",
      topic_count_text(lost.count, "message"), shorten(arguments.name), shorten(lost.group));
  if (options.json()) return Error{ErrorCode::configuration, summary + " To do so, add --yes"};
  return confirm(summary);
}

client::Outcome edit_topic(const CommonOptions& options, client::Client& client,
                           const TopicEdits& arguments) {
  const client::Topic topic(arguments.name);
  client::Outcome outcome = edit_subscriber(client, arguments.name, arguments.subscriber,
                                            arguments.message, arguments.member.skips_old);
  if (arguments.action) {
    const std::uint64_t first =
        arguments.message.value_or(arguments.member.skips_old ? UINT64_MAX : 0);
    outcome = client::await([&](const auto& done) {
      client::change_group(client, topic, *arguments.group,
                           {*arguments.action, first, arguments.message.value_or(UINT64_MAX)},
                           done);
    });
    if (outcome.ok() && outcome.count == 0 &&
        arguments.action == client::Topic::Action::delete_group)
      return client::Outcome::of(kv::Refusal{Reason::no_group, {}, *arguments.group}.error());
    // Only --retry-dead and --drop-dead can miss the message that they name.
    if (outcome.ok() && outcome.count == 0 && arguments.message) {
      return client::Outcome::of(
          {ErrorCode::not_found, fmt::format("the group {} has no dead letter {}",
                                             shorten(*arguments.group), *arguments.message)});
    }
    if (outcome.ok() && arguments.action == client::Topic::Action::drop_dead)
      note_on_topic(options, "dropped " + topic_count_text(outcome.count, "dead letter"));
  }
  const auto [keep, keep_for_ms, until_acked, is_default] = arguments.retention;
  const bool retains =
      keep != 0 || keep_for_ms != 0 || until_acked || is_default || arguments.keeps_all;
  if (!outcome.ok() || !retains) return outcome;
  return client::await([&](const auto& done) {
    client::change_retention(client, topic, arguments.retention, done);
  });
}

// The parser cannot say that an option needs one of several others.
Result<void> check_starts(const TopicEdits& arguments) {
  const bool moves_subscriber = arguments.subscriber.added || arguments.subscriber.rewound;
  if (arguments.subscriber.since && !moves_subscriber) {
    return Error{ErrorCode::configuration,
                 "--since requires --add-subscriber or --rewind-subscriber"};
  }
  if (arguments.member.skips_old && !moves_subscriber &&
      arguments.action != client::Topic::Action::add_group) {
    return Error{ErrorCode::configuration,
                 "--new requires --add-group, --add-subscriber or --rewind-subscriber"};
  }
  return {};
}

Result<ExitCode> show_topic(const CommonOptions& options, const TopicEdits& arguments) {
  RETURN_IF_ERROR(check_starts(arguments));
  const bool lists = arguments.name.empty();
  ASSIGN_OR_RETURN(connection, lists ? connect(options) : connect_to_topic(options, arguments));
  client::Client& client = *connection.client;
  RETURN_IF_ERROR(confirm_lost_jobs(options, client, arguments));
  if (const auto edited = edit_topic(options, client, arguments); !edited.ok())
    return report(options, edited.error(), edited.outcome_unknown);
  if (arguments.lists_dead) return print_dead(options, client, arguments);
  if (arguments.lists_delayed) return print_delayed(options, client, arguments);
  if (arguments.cancelled) return cancel_message(options, client, arguments);
  if (arguments.purges) return purge_topic(options, client, arguments);
  const std::string prefix = lists ? arguments.prefix : kv::TopicKeys(arguments.name).prefix;
  ASSIGN_OR_RETURN(page, client::await<Result<kv::TopicPage>>([&](const auto& done) {
                     client::list_topics(client, prefix, {}, done);
                   }));
  if (arguments.limit && page.topics.size() > *arguments.limit)
    page.topics.resize(*arguments.limit);
  ASSIGN_OR_RETURN(subscribers, find_subscribers(connection, prefix, page.topics));
  if (lists) return print_topics(options, page.topics, subscribers);
  const bool has_edited = arguments.action || arguments.keeps_all ||
                          arguments.retention.is_default || arguments.subscriber.deleted;
  if (page.topics.empty() && !has_edited)
    return Error{ErrorCode::not_found, missing_topic_text(arguments.name)};
  return print_topic(options,
                     page.topics.empty() ? kv::TopicStatus{.name = arguments.name,
                                                           .retention = {.is_default = true}}
                                         : page.topics.front(),
                     subscribers);
}

void add_retention_options(Command& command, TopicEdits& topic) {
  command.option("--keep", topic.retention.keep, "Keep only this number of messages, the newest")
      .positive()
      .needs("topic");
  add_ttl(command, "--keep-for", topic.retention.keep_for_ms,
          "Keep each later message for this time")
      .needs("topic");
  command
      .option("--until-acked", topic.retention.until_acked,
              "Keep each message until all groups have acknowledged it")
      .needs("topic");
  command.option("--keep-all", topic.keeps_all, "Keep all messages")
      .excludes({"--keep", "--keep-for", "--until-acked"})
      .needs("topic");
  command
      .option("--keep-default", topic.retention.is_default,
              "Keep unfinished messages, and the others while there is room")
      .excludes({"--keep", "--keep-for", "--until-acked", "--keep-all"})
      .needs("topic");
}

// Each excludes the other two, and the options in `others`.
void add_delay_and_purge_options(Command& command, TopicEdits& topic, arguments::Words others) {
  others.emplace_back("--message");
  command.option("--delayed", topic.lists_delayed, "List the messages that are not due yet")
      .needs("topic")
      .excluded = others;
  others.insert(others.end(), {"--delayed", "--limit"});
  command.option("--cancel", topic.cancelled, "Delete the delayed message with this number")
      .positive()
      .needs("topic")
      .excluded = others;
  others.emplace_back("--cancel");
  command.option("--purge", topic.purges, "Delete all messages that are neither held nor dead")
      .needs("topic")
      .excluded = others;
  command.option("--first", topic.first, "Purge only the messages from this number on")
      .positive()
      .needs("--purge");
  command.option("--last", topic.last, "Purge only the messages up to this number")
      .positive()
      .needs("--first");
  command.option("-y,--yes", topic.yes, "Do not ask before messages are deleted").needs("topic");
  command.option("--dry-run", topic.dry_run, "Only say what would be deleted")
      .needs("--purge")
      .excludes({"--yes"});
}

}  // namespace

void add_topic_command(CommandLine& line) {
  using enum client::Topic::Action;
  const auto topic = std::make_shared<TopicEdits>();
  Command& command = line.add("topic", "Show topics, their groups and subscribers, or change them",
                              show_topic, topic);
  command.option("topic", topic->name, "Without one, show all");
  command.option("--prefix", topic->prefix, "Only topics whose names start with this")
      .may_be_empty()
      .excludes({"topic"});
  add_limit(command, topic->limit, "topics or messages");
  add_retention_options(command, *topic);

  arguments::Words earlier;
  const auto add = [&](const char* name, std::optional<client::Topic::Action> action,
                       const char* help) {
    Option& option = command.option(name, topic->group, help).shown_as("GROUP").needs("topic");
    option.check([topic, action](const std::string&) {
      topic->action = action;
      topic->lists_dead = !action;
      return std::string();
    });
    option.excluded = earlier;
    earlier.emplace_back(name);
  };
  add("--add-group", add_group, "Make a group, so that messages are kept for it");
  add("--delete-group", delete_group, "Delete a group");
  add("--rewind", rewind, "Give a group all kept messages again, or those from --message on");
  add("--dead", std::nullopt, "List the dead messages of a group");
  add("--retry-dead", retry_dead, "Deliver its dead messages again");
  add("--drop-dead", drop_dead, "Forget its dead messages");
  add_subscriber_options(command, topic->subscriber, earlier);
  command
      .option("--message", topic->message,
              "The number of the one dead message, or of the first to rewind to")
      .excludes({"--add-group", "--delete-group", "--dead", "--delete-subscriber", "--since"});
  command.option("--new", topic->member.skips_old, "Leave out the present messages")
      .excludes({"--message", "--since"});
  add_delay_and_purge_options(command, *topic, earlier);
  command.example("Show the backlog of all topics", "paxledger topic");
  command.example("List the jobs that failed too often", "paxledger topic jobs --dead workers");
}

}  // namespace paxledger::cli
