// activity: the bursts of changes, each with the revision to undo from.
#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "tools/cli/history/burst_list.hpp"
#include "tools/cli/history/difference_list.hpp"
#include "tools/cli/history/empty_hints.hpp"
#include "tools/cli/history/mirror_notes.hpp"
#include "tools/cli/history/past_options.hpp"
#include "undo/bursts.hpp"

namespace paxledger::cli {
namespace {

struct ActivityArguments {
  client::ActivityQuery query;  // without its moments and its depth
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::optional<std::uint32_t> depth;
  bool has_gap = false;
  std::optional<std::string> namespace_name;
  std::optional<std::string> by;
  std::uint64_t changes_min = 1;
  std::optional<std::size_t> limit;
  bool json = false;
};

Result<client::ActivityQuery> activity_query(const ActivityArguments& arguments) {
  const auto refuse = [](const char* why) { return Error{ErrorCode::configuration, why}; };
  if (arguments.query.gap < std::chrono::seconds(1)) {
    return refuse("invalid --gap: must be at least 1s");
  }
  if (arguments.namespace_name && arguments.by == "prefix")
    return refuse("--namespace needs --by incident");
  if (arguments.depth && arguments.by == "incident") return refuse("--depth needs --by prefix");
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since.value_or("1h")));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  client::ActivityQuery query = arguments.query;
  query.since = since;
  query.until = until;
  query.depth = static_cast<std::uint8_t>(arguments.depth.value_or(0));
  return query;
}

// Scripts read the JSON, so it has the bursts of prefixes unless they ask for others.
bool is_by_incident(const CommonOptions& options, const ActivityArguments& arguments) {
  if (arguments.by) return arguments.by == "incident";
  return arguments.namespace_name || (!options.json() && !arguments.depth);
}

void show_activity_progress(const client::ActivityProgress& progress) {
  const std::uint64_t until = progress.until.value();
  show_progress(fmt::format("read {} of {} revisions", until - progress.reached.value(),
                            until - progress.since.value()));
}

void warn_of_unread_changes(const kube::BurstProgress& read) {
  if (read.is_cut) {
    say(fmt::format("warning: the history begins after revision {}; earlier changes are not shown",
                    read.reached.value()));
  }
  if (read.only_counted_to) {
    say(
        fmt::format("warning: up to {}, some objects were too many to read, so their bursts may "
                    "include changes of status; narrow the search with --namespace or --until",
                    short_time(*read.only_counted_to)));
  }
}

std::string text_for_no_bursts(const ActivityArguments& arguments, const BurstList& bursts,
                               const kube::BurstProgress& read) {
  if (bursts.has_small_ones()) return "no burst is as large\n";
  if (arguments.namespace_name) {
    return fmt::format("no changes in namespace '{}'\n", escape(*arguments.namespace_name));
  }
  if (!read.has_kubernetes) return "no changes\n";
  return "no changes but those of status, Leases and Events; --by prefix shows them\n";
}

Result<ExitCode> list_bursts(const CommonOptions& options, const ActivityArguments& arguments) {
  ASSIGN_OR_RETURN(query, activity_query(arguments));
  ASSIGN_OR_RETURN(connection, connect(options));
  ASSIGN_OR_RETURN(
      period, explain_period(*connection.client, {}, query.since, query.until, Listed::bursts));
  kube::BurstQuery objects{.namespace_name = arguments.namespace_name.value_or("")};
  if (arguments.has_gap) objects.gap = query.gap;
  Listing listing(options, Listing::Lines::allowed);
  listing.open(Json::object(), "bursts");
  BurstList bursts(options, listing, arguments.changes_min, arguments.limit, period.outages);
  Result<void> written;
  kube::BurstVisitor visit;
  visit.keys = [&bursts](const kv::Tally& burst) { bursts.add(burst); };
  visit.objects = [&bursts](const kube::Burst& burst) { bursts.add(burst); };
  visit.progress = [&](const kube::BurstProgress& progress) {
    if (!progress.has_pending || bursts.should_print()) bursts.print();
    written = listing.flush_if_large();
    show_activity_progress(progress);
    return written.ok() && !bursts.is_full();
  };
  show_progress("reading the history");
  const auto read =
      undo::read_bursts(*connection.client, {query, objects, is_by_incident(options, arguments)},
                        period.outages, visit);
  end_progress();
  if (!written) return listing.fail(written.error());
  bursts.print();
  if (!read) return bursts.is_empty() ? listing.fail(read.error()) : listing.end_with(read.error());

  if (!bursts.is_full()) warn_of_unread_changes(*read);
  const bool is_complete = !read->is_cut && !bursts.is_full() && period.warnings.empty();
  listing.close(period.added_to({{"since", read->reached.value()},
                                 {"until", read->until.value()},
                                 {"complete", is_complete}}));
  if (bursts.is_empty()) listing.add_text(text_for_no_bursts(arguments, bursts, *read));
  if (bursts.is_empty() && query.user) hint_at_unknown_user(connection, *query.user);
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
  command.option("-n,--namespace", arguments->namespace_name, "Only this namespace of Kubernetes");
  command
      .option("--by", arguments->by,
              "Join the changes of Kubernetes by incident or by prefix [incident; in JSON, prefix]")
      .one_of({"incident", "prefix"});
  command.option("--min", arguments->changes_min, "Only bursts of at least so many changes");
  command
      .option("--gap", arguments->query.gap,
              "A longer pause ends a burst; for an incident of Kubernetes, the default is 15s")
      .check([arguments](const std::string& /*value*/) {
        arguments->has_gap = true;
        return std::string();
      });
  command.option("--depth", arguments->depth, "Group by so many folders below the prefix")
      .between(1, 255)
      .excludes({"--namespace"});
  add_limit(command, arguments->limit, "bursts, the latest");
  command.option("--json", arguments->json, "The same as -o json");
  command.example("Find what happened in the last six hours", "paxledger activity --since 6h");
  command.example("Show only the large bursts of a prefix", "paxledger activity config/ --min 100");
  command.example("Find the incident in a namespace of Kubernetes", "paxledger activity -n shop");
}

}  // namespace paxledger::cli
