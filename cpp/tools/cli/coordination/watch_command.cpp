// watch: prints each change of some keys as it happens.
#include <fmt/format.h>

#include <iostream>

#include "base/try.hpp"
#include "tools/cli/coordination/waiting.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct WatchArguments {
  std::string prefix;
  std::optional<std::string> key;
  kv::KeyRange bounds;
  std::optional<std::uint64_t> after;
  std::optional<std::string> since;
  bool initial = false;
  bool previous = false;
  bool full = false;
  std::optional<std::size_t> limit;
  std::optional<std::uint32_t> node;
};

void add_watched_entry(Json& json, const kv::Entry& entry) {
  set_bytes(json, "value", entry.value);
  add_revisions(json, entry.revision, entry.created, entry.version, entry.lease);
}

std::string watched_json(const kv::WatchedChange& change) {
  Json json{{"revision", change.entry.revision.value()}};
  set_bytes(json, "key", change.entry.key);
  json["deleted"] = change.deleted;
  if (change.expired) json["expired"] = true;
  if (!change.deleted) add_watched_entry(json, change.entry);
  if (change.previous) add_watched_entry(json["previous"], *change.previous);
  return dump(json);
}

std::string watched_text(const kv::WatchedChange& change, bool full) {
  const auto show = [full](std::string_view bytes) {
    return full ? escape(bytes) : shorten(bytes);
  };
  const char* what = change.deleted ? "delete" : "put";
  if (change.expired) what = "expire";
  std::string text =
      fmt::format("{} {} {}", change.entry.revision.value(), what, show(change.entry.key));
  if (!change.deleted) text += " \"" + show(change.entry.value) + "\"";
  return change.previous ? text + " was \"" + show(change.previous->value) + "\"" : text;
}

Result<ExitCode> watch_keys(const CommonOptions& options, const WatchArguments& arguments) {
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since));
  EndSignals signals{SIGINT, SIGTERM};
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(call, connection.call_to(arguments.node));
  client::WatchQuery query{
      arguments.key ? kv::KeyRange::of_key(*arguments.key)
                    : kv::KeyRange::of_prefix(arguments.prefix).intersection(arguments.bounds),
      {},
      arguments.initial,
      arguments.previous};
  if (arguments.after) query.after = Revision(*arguments.after);
  if (arguments.since) {
    ASSIGN_OR_RETURN(revision, revision_at(*connection.client, call, since));
    query.after = revision;
  }
  const auto print_change = [&](const client::Change& change) {
    std::cout << (options.json() ? watched_json(change) : watched_text(change, arguments.full))
              << '\n';
  };
  return follow_watch(*connection.client, {query, print_change, arguments.limit, call}, signals);
}

}  // namespace

void add_watch_command(CommandLine& line) {
  const auto arguments = std::make_shared<WatchArguments>();
  Command& command =
      line.add("watch", "Print each change of some keys as it happens", watch_keys, arguments);
  command.option("prefix,--prefix", arguments->prefix, kPrefixHelp).may_be_empty();
  command.option("--start", arguments->bounds.from, "Only keys from this one on");
  command.option("--stop", arguments->bounds.to, "Only keys below this one");
  command.option("--key", arguments->key, "Only this key")
      .excludes({"--prefix", "--start", "--stop"});
  add_moment(command, "--since", arguments->since,
             "Begin with the changes after this moment [now]");
  command.option("--after", arguments->after, "As --since, for a revision").excludes({"--since"});
  command.option("--initial", arguments->initial, "Begin with the present keys")
      .excludes({"--after", "--since"});
  command.option("--previous", arguments->previous, "Show what each change replaced");
  add_limit(command, arguments->limit, "changes");
  command.option("--node", arguments->node, "Ask only this node");
  command.option("--full", arguments->full, "Do not cut keys and values");
  command.example("Print the changes of the last hour, and then each new one",
                  "paxledger watch config/ --since 1h");
}

}  // namespace paxledger::cli
