// activity: the bursts of changes, each with the revision to undo from.
#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "client/keys/activity.hpp"
#include "tools/cli/history/difference_list.hpp"
#include "tools/cli/history/empty_hints.hpp"
#include "tools/cli/history/past_options.hpp"

namespace paxledger::cli {
namespace {

struct ActivityArguments {
  client::ActivityQuery query;  // without its moments and its depth
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::optional<std::uint32_t> depth;
  std::uint64_t changes_min = 1;
  std::optional<std::size_t> limit;
  bool json = false;
};

Result<client::ActivityQuery> activity_query(const ActivityArguments& arguments) {
  if (arguments.query.gap < std::chrono::seconds(1)) {
    return Error{ErrorCode::configuration, "invalid --gap: must be at least 1s"};
  }
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since.value_or("1h")));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  client::ActivityQuery query = arguments.query;
  query.since = since;
  query.until = until;
  query.depth = static_cast<std::uint8_t>(arguments.depth.value_or(0));
  return query;
}

Json burst_json(const kv::Tally& burst) {
  Json json{{"from", format_time(burst.from.microseconds())},
            {"to", format_time(burst.to.microseconds())},
            {"user", burst.user}};
  set_bytes(json, "prefix", burst.prefix);
  json.update({{"created", burst.created},
               {"changed", burst.changed},
               {"deleted", burst.deleted},
               {"since", burst.since.value()},
               {"until", burst.until.value()}});
  return json;
}

std::vector<std::string> burst_row(const kv::Tally& burst) {
  return {short_time(burst.from),
          short_time(burst.to),
          burst.user.empty() ? "-" : escape(burst.user),
          burst.prefix.empty() ? "\"\"" : escape(burst.prefix),
          fmt::format("{:7}", burst.created),
          fmt::format("{:7}", burst.changed),
          fmt::format("{:7}", burst.deleted),
          std::to_string(burst.since.value())};
}

void show_activity_progress(const client::ActivityProgress& progress) {
  const std::uint64_t until = progress.until.value();
  show_progress(fmt::format("read {} of {} revisions, {} changes", until - progress.reached.value(),
                            until - progress.since.value(), progress.changes));
}

Result<ExitCode> list_bursts(const CommonOptions& options, const ActivityArguments& arguments) {
  ASSIGN_OR_RETURN(query, activity_query(arguments));
  ASSIGN_OR_RETURN(connection, connect(options));
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "bursts");
  std::size_t count = 0;
  Result<void> written;
  const auto add = [&](const kv::Tally& burst) {
    if (burst.count() < arguments.changes_min || count == arguments.limit) return;
    if (count++ == 0) {
      listing.add_row({"FROM", "TO", "USER", "PREFIX", "CREATED", "CHANGED", "DELETED", "SINCE"});
    }
    if (options.json()) {
      listing.add_item(burst_json(burst));
    } else {
      listing.add_row(burst_row(burst));
    }
  };
  const auto follow = [&](const client::ActivityProgress& progress) {
    written = listing.flush_if_large();
    show_activity_progress(progress);
    return written.ok() && count != arguments.limit;
  };
  show_progress("reading the history");
  const auto read =
      client::read_activity(*connection.client, query, {.burst = add, .progress = follow});
  end_progress();
  if (!written) return listing.fail(written.error());
  if (!read) return count == 0 ? listing.fail(read.error()) : listing.end_with(read.error());

  const bool is_limited = count == arguments.limit;
  if (read->is_cut && !is_limited) {
    say(fmt::format("warning: the history begins after revision {}; earlier changes are not shown",
                    read->reached.value()));
  }
  listing.close({{"since", read->reached.value()},
                 {"until", read->until.value()},
                 {"complete", !read->is_cut && !is_limited}});
  if (count == 0) listing.add_text(read->changes == 0 ? "no changes\n" : "no burst is as large\n");
  if (count == 0 && query.user) hint_at_unknown_user(connection, *query.user);
  return listing.finish();
}

Result<ExitCode> show_activity(const CommonOptions& common, const ActivityArguments& arguments) {
  CommonOptions options = common;
  if (arguments.json && !options.json()) options.output = "json";
  const auto code = list_bursts(options, arguments);
  return code ? *code : report(options, code.error());
}

}  // namespace

void add_activity_command(CommandLine& line) {
  const auto arguments = std::make_shared<ActivityArguments>();
  Command& command = line.add("activity", "Show bursts of changes, and the revision to undo from",
                              show_activity, arguments);
  command.option("prefix,--prefix", arguments->query.prefix, kPrefixHelp).may_be_empty();
  add_moment(command, "--since", arguments->since, "Only changes after this moment [1h]");
  add_moment(command, "--until", arguments->until, "Only changes up to this moment [now]");
  command.option("--user", arguments->query.user, "Only the changes of this user");
  command.option("--min", arguments->changes_min, "Only bursts of at least so many changes");
  command.option("--gap", arguments->query.gap, "A longer pause ends a burst");
  command.option("--depth", arguments->depth, "Group by so many folders below the prefix")
      .between(1, 255);
  add_limit(command, arguments->limit, "bursts, the latest");
  command.option("--json", arguments->json, "The same as -o json");
  command.example("Find what happened in the last six hours", "paxledger activity --since 6h");
  command.example("Show only the large bursts of a prefix", "paxledger activity config/ --min 100");
}

}  // namespace paxledger::cli
