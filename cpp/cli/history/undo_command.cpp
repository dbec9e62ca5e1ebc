// undo: shows a plan, asks, and takes the changes back.
#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "cli/history/difference_list.hpp"
#include "cli/history/past_options.hpp"
#include "client/keys/undo.hpp"

namespace paxledger::cli {
namespace {

struct UndoArguments {
  std::optional<std::uint64_t> revision;
  client::UndoQuery query;  // without its revision and moments
  std::optional<std::string> since;
  std::optional<std::string> until;
  bool yes = false;
  bool dry_run = false;
  DifferenceStyle style{.is_backwards = true};
};

std::string count_of_keys(std::size_t count) {
  return fmt::format("{} key{}", count, count == 1 ? "" : "s");
}

Result<void> list_plan(const CommonOptions& options, const UndoArguments& arguments,
                       const recipes::UndoPlan& plan, Listing& listing, Json& members) {
  const DifferenceList list(options, listing, arguments.style);
  for (const kv::Difference& change : plan.changes) {
    RETURN_IF_ERROR(list.add(change));
  }
  members["left_alone"] = Json::array();
  for (const auto& [difference, why] : plan.left_alone) {
    const std::string_view key = difference.last.key.view();
    listing.add_text(fmt::format("! {} is left alone: {}\n", escape(key), to_string(why)));
    if (!options.json()) continue;
    Json& json = members["left_alone"].emplace_back(Json{{"reason", to_string(why)}});
    set_bytes(json, "key", key);
  }
  return {};
}

std::string summary_of(const client::UndoQuery& query, const client::Undo& undo) {
  const std::size_t count = undo.plan.changes.size();
  std::string when = fmt::format("at revision {}", undo.since.value());
  if (query.since && query.since->time) when = "at " + short_time(*query.since->time);
  if (query.user)
    when = fmt::format("before {} changed {}", escape(*query.user), count == 1 ? "it" : "them");
  std::string text =
      fmt::format("{} {} back to how {} {}.", count_of_keys(count), count == 1 ? "goes" : "go",
                  count == 1 ? "it was" : "they were", when);
  if (undo.plan.steps.size() == 1) return text;
  return text + fmt::format(
                    " That is too much for one transaction, so it takes {} steps and is NOT atomic."
                    " If it is interrupted, run it again with --since {}.",
                    undo.plan.steps.size(), undo.since.value());
}

Result<client::UndoQuery> query_of(const CommonOptions& options, const UndoArguments& arguments) {
  if (options.json() && !arguments.yes && !arguments.dry_run) {
    return Error{ErrorCode::configuration, "with JSON output, add --yes or --dry-run"};
  }
  ASSIGN_OR_RETURN(since, moment_of("--since", arguments.since));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  client::UndoQuery query = arguments.query;
  query.revision = std::optional<Revision>(arguments.revision);
  if (arguments.since) query.since = since;
  query.until = until;
  return query;
}

Result<ExitCode> undo(const CommonOptions& options, const UndoArguments& arguments) {
  ASSIGN_OR_RETURN(query, query_of(options, arguments));
  ASSIGN_OR_RETURN(connection, connect(options));
  client::Client& client = *connection.client;
  ASSIGN_OR_RETURN(planned,
                   client::await<Result<std::shared_ptr<const client::Undo>>>(
                       [&](const auto& done) { client::plan_undo(client, query, {}, done); }));
  const recipes::UndoPlan& plan = planned->plan;

  Json members{{"since", planned->since.value()}, {"steps", plan.steps.size()}};
  Listing listing(options);
  listing.open(Json::object(), "changes");
  if (auto listed = list_plan(options, arguments, plan, listing, members); !listed)
    return listing.fail(listed.error());
  const std::string summary =
      plan.changes.empty() ? "nothing to undo" : summary_of(query, *planned);
  const bool writes = !plan.changes.empty() && !arguments.dry_run;
  if (!writes || arguments.yes) listing.add_text(summary + "\n");
  if (!writes) {
    listing.close(members);
    return listing.finish();
  }
  if (!options.json()) {
    if (const ExitCode code = listing.finish(); code != ExitCode::ok) return code;
    if (!arguments.yes) RETURN_IF_ERROR(confirm(summary));
  }

  const auto outcome =
      client::await([&](const auto& done) { client::undo(client, planned, {}, done); });
  if (!options.json() && !outcome.ok())
    return report(options, outcome.error(), outcome.outcome_unknown);
  members["written"] = outcome.count;
  members.update(outcome.ok() ? Json{{"revision", outcome.revision.value()}}
                              : error_json(outcome.error(), outcome.outcome_unknown));
  if (!options.json()) {
    return print(options, members,
                 fmt::format("undone: {}, revision {}", count_of_keys(outcome.count),
                             outcome.revision.value()));
  }
  listing.close(members);
  const ExitCode printed = listing.finish();
  return outcome.ok() ? printed : exit_code_of(outcome.code);
}

}  // namespace

void add_undo_command(CommandLine& line) {
  const auto arguments = std::make_shared<UndoArguments>();
  Command& command = line.add("undo", "Take changes back, with a new write", undo, arguments);
  command.option("revision", arguments->revision, "This revision: all of its keys, or none");
  command.option("--key", arguments->query.key,
                 "Only this key; without a revision or --since, its last change");
  command.option("--prefix", arguments->query.prefix, kPrefixHelp)
      .may_be_empty()
      .excludes({"--key"});
  add_moment(command, "--since", arguments->since, "All changes after this moment")
      .excludes({"revision"});
  add_moment(command, "--until", arguments->until,
             "Refuse if a key has changed again after this [now]")
      .excludes({"revision"});
  command.option("--user", arguments->query.user, "Only the changes of this user");
  command.option("-y,--yes", arguments->yes, "Do not ask");
  command.option("--dry-run", arguments->dry_run, "Only show the plan").excludes({"--yes"});
  add_style_options(command, arguments->style);
  command.example("Take back the last change of a key", "paxledger undo --key config/timeout");
  command.example("See what undoing ten minutes would do",
                  "paxledger undo --prefix config/ --since 10m --dry-run");
  command.synonyms = {"revert", "rollback"};
}

}  // namespace paxledger::cli
