// watch.
#include <fmt/format.h>

#include <iostream>

#include "cli/coordination/waiting.hpp"
#include "cli/keys/key_options.hpp"
#include "cli/terminal.hpp"

namespace paxledger::cli {
namespace {

struct WatchArguments {
  std::string prefix;
  std::optional<std::string> key;
  kv::KeyRange bounds;
  std::optional<std::uint64_t> after;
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
  const char* const what = change.expired ? "expire" : change.deleted ? "delete" : "put";
  std::string text =
      fmt::format("{} {} {}", change.entry.revision.value(), what, show(change.entry.key));
  if (!change.deleted) text += " \"" + show(change.entry.value) + "\"";
  return change.previous ? text + " was \"" + show(change.previous->value) + "\"" : text;
}

Result<ExitCode> watch_keys(const CommonOptions& options, const WatchArguments& arguments) {
  EndSignals signals{SIGINT, SIGTERM};
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto call = connection->call_to(arguments.node);
  if (!call) return call.error();
  client::WatchQuery query{
      arguments.key ? kv::KeyRange::of_key(*arguments.key)
                    : kv::KeyRange::of_prefix(arguments.prefix).intersection(arguments.bounds),
      {},
      arguments.initial,
      arguments.previous};
  if (arguments.after) query.after = Revision(*arguments.after);
  const auto print_change = [&](const client::Change& change) {
    std::cout << (options.json() ? watched_json(change) : watched_text(change, arguments.full))
              << '\n';
  };
  return follow_watch(*connection->client, {query, print_change, arguments.limit, *call}, signals);
}

}  // namespace

void add_watch_command(CommandLine& line) {
  const auto watch = std::make_shared<WatchArguments>();
  auto* app = line.add(line.app, "watch", "Print each change of some keys as it happens",
                       watch_keys, watch);
  auto* prefix = app->add_option("prefix", watch->prefix, "All keys that start with this");
  auto* start = app->add_option("--start", watch->bounds.from, "Only keys from this one on");
  auto* stop = app->add_option("--stop", watch->bounds.to, "Only keys below this one");
  app->add_option("--key", watch->key, "Only this key")->excludes(prefix, start, stop);
  auto* after = app->add_option("--after", watch->after, "Begin after this revision [now]");
  app->add_flag("--initial", watch->initial, "Begin with the present keys")->excludes(after);
  app->add_flag("--previous", watch->previous, "Show what each change replaced");
  app->add_option("--limit", watch->limit, "End after so many changes")
      ->check(CLI::Range(std::size_t{1}, SIZE_MAX).description(""));
  app->add_option("--node", watch->node, "Ask only this node");
  app->add_flag("--full", watch->full, "Do not cut keys and values");
}

}  // namespace paxledger::cli
