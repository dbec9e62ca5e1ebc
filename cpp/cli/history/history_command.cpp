// history: the changes of a key, or of all keys with a prefix.

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "cli/commands.hpp"
#include "cli/connection.hpp"
#include "cli/history/diff_view.hpp"
#include "cli/history/past_options.hpp"
#include "cli/terminal.hpp"
#include "client/keys/history.hpp"
#include "client/keys/reads.hpp"

namespace paxledger::cli {
namespace {

struct HistoryArguments {
  std::optional<std::string> key;
  std::optional<std::string> prefix;
  std::optional<std::uint64_t> revision;
  std::uint64_t after = 0;
  std::optional<std::size_t> limit;
  std::optional<std::uint32_t> node;
  bool full = false;
  bool diff = false;
  readable::Options readable;
  VerifyAnswerArguments verification;
};

Json change_json(const kv::PastChange& change) {
  Json json{{"revision", change.revision.value()},
            {"time", format_time(change.time.microseconds())},
            {"user", change.user}};
  set_bytes(json, "key", change.key.view());
  json["deleted"] = !change.value;
  if (change.expired) json["expired"] = true;
  if (change.lease != kNoLease) json["lease"] = change.lease.value();
  if (change.value) {
    set_bytes(json, "value", change.value->view());
    json.update({{"created", change.created.value()}, {"version", change.version}});
  }
  if (change.height != Height(0)) json["height"] = change.height.value();
  return json;
}

std::vector<std::string> change_row(const kv::PastChange& change,
                                    const HistoryArguments& arguments) {
  constexpr std::string_view kDeleted = "(deleted)";
  constexpr std::string_view kExpired = "(expired)";
  const auto cell = [&](std::string_view bytes) {
    return arguments.full ? escape(bytes) : shorten(bytes);
  };
  std::string time = format_time(change.time.microseconds());
  time[time.find('T')] = ' ';
  if (!arguments.full) time = time.substr(0, time.find('.')) + "Z";
  std::vector row{std::to_string(change.revision.value()), time,
                  change.user.empty() ? "-" : cell(change.user)};
  if (arguments.prefix) row.push_back(cell(change.key.view()));
  row.push_back(change.value ? cell(change.value->view())
                             : std::string(change.expired ? kExpired : kDeleted));
  // A value must not pass for a delete.
  if (change.value && (row.back() == kDeleted || row.back() == kExpired))
    row.back().replace(0, 1, "\\x28");
  return row;
}

// Reads the value before the change, and adds the difference.
Result<void> add_history_diff(Listing& listing, const CommonOptions& options,
                              const HistoryArguments& arguments, client::Client& client,
                              const client::CallOptions& call, const kv::PastChange& change) {
  const client::KeyRead read{.key = change.key.view(),
                             .moment = {.revision = Revision(change.revision.value() - 1)}};
  const client::Outcome before =
      client::await([&](const auto& done) { client::read_key(client, read, call, done); });
  ValueChange values{.key = change.key.view(),
                     .is_before_pruned = before.code == ErrorCode::pruned};
  if (before.ok()) values.before = before.value.view();
  if (change.value) values.after = change.value->view();
  if (!before.ok() && !values.is_before_pruned && before.code != ErrorCode::not_found) {
    return before.error();
  }
  if (options.json()) {
    Json json = change_json(change);
    json.erase("value");  // it may be a Secret
    json.erase("value_base64");
    json.update(diff_json(values, arguments.readable));
    listing.add_item(json);
    return {};
  }
  const std::vector<std::string> row = change_row(change, arguments);
  const char* verb = change.expired                          ? "expired"
                     : !change.value                         ? "deleted"
                     : change.version == 1 && !values.before ? "created"
                                                             : "changed";
  listing.add_text(fmt::format("revision {}  {}  {}{} {}\n{}", row[0], row[1],
                               change.user.empty() ? "" : row[2] + "  ", verb, escape(values.key),
                               diff_text(values, arguments.readable)));
  return {};
}

// One page; with --verify, all changes.
Result<client::History::Page> next_changes(const CommonOptions& options,
                                           const HistoryArguments& arguments,
                                           const Connection& connection,
                                           const client::CallOptions& call,
                                           client::History& history, Json& members) {
  if (!arguments.verification.verify) {
    return client::await<Result<client::History::Page>>(
        [&](const auto& done) { history.next(*connection.client, call, done); });
  }
  auto answer =
      ask_verified(options, connection, arguments.verification, history.question(), members);
  if (!answer) return answer.error();
  client::History::Page changes;
  for (kv::Difference& row : answer->rows) changes.push_back(std::move(row.last));
  return changes;
}

Result<ExitCode> show_history(const CommonOptions& options, const HistoryArguments& arguments) {
  if (!arguments.prefix && arguments.key.value_or("").empty()) {
    return Error{ErrorCode::configuration, "name a key that is not empty, or --prefix"};
  }
  auto connection = connect(options);
  if (!connection) return connection.error();
  const auto call = connection->call_to(arguments.node);
  if (!call) return call.error();
  const auto history = std::make_shared<client::History>(
      arguments.prefix ? kv::KeyRange::of_prefix(*arguments.prefix)
                       : kv::KeyRange::of_key(*arguments.key),
      std::optional<Revision>(arguments.revision), Revision(arguments.after),
      arguments.limit.value_or(SIZE_MAX));
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "changes");
  std::vector<std::string> titles{"REVISION", "TIME", "USER", "KEY", "VALUE"};
  if (!arguments.prefix) std::erase(titles, "KEY");
  std::size_t count = 0;
  Json members = Json::object();
  for (bool has_more = true; has_more;
       has_more = !arguments.verification.verify && history->has_more()) {
    const auto reply = next_changes(options, arguments, *connection, *call, *history, members);
    if (!reply) return count == 0 ? listing.fail(reply.error()) : listing.end_with(reply.error());
    for (const kv::PastChange& change : *reply) {
      if (arguments.diff) {
        if (count++ > 0) listing.add_text("\n");
        const auto added =
            add_history_diff(listing, options, arguments, *connection->client, *call, change);
        if (!added) return listing.end_with(added.error());
      } else {
        if (count++ == 0) listing.add_row(titles);
        options.json() ? listing.add_item(change_json(change))
                       : listing.add_row(change_row(change, arguments));
      }
      if (auto flushed = listing.flush_if_large(); !flushed) return listing.fail(flushed.error());
    }
  }
  if (count == 0 && arguments.key && arguments.after == 0 && !arguments.revision) {
    return Error{ErrorCode::not_found, shorten(*arguments.key) + " was never written"};
  }
  listing.close(members);
  if (count == 0) listing.add_text("no changes\n");
  return listing.finish();
}

}  // namespace

void add_history_command(CommandLine& line) {
  const auto history = std::make_shared<HistoryArguments>();
  auto* app = line.add(line.app, "history", "Show who changed a key, when, and to what",
                       show_history, history);
  auto* key = app->add_option("key", history->key, "It need not exist any more");
  app->add_option("--prefix", history->prefix, "All keys that start with this")->excludes(key);
  app->add_option("--revision", history->revision, "Only changes up to this revision");
  app->add_option("--after", history->after, "Only changes above this revision");
  app->add_option("--limit", history->limit, "At most so many changes")
      ->check(CLI::Range(std::size_t{1}, SIZE_MAX).description(""));
  app->add_option("--node", history->node, "Ask only this node");
  app->add_flag("--full", history->full, "Do not cut times, keys and values");
  auto* diff = app->add_flag("--diff", history->diff, "Show the lines that each change changed");
  app->add_flag("--show-secrets", history->readable.show_secrets,
                "With --diff, show the data of Kubernetes Secrets")
      ->needs(diff);
  add_verify_options(line, *app, history->verification);
  diff->excludes("--verify");  // the values before are not part of the signed answer
}

}  // namespace paxledger::cli
