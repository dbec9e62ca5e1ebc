// undo: shows a plan, asks, and takes the changes back.
#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "base/try.hpp"
#include "client/history/undo.hpp"
#include "tools/cli/history/difference_list.hpp"
#include "tools/cli/history/empty_hints.hpp"
#include "tools/cli/history/into_etcd.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/keys/key_options.hpp"

namespace paxledger::cli {
namespace {

struct UndoArguments {
  std::optional<std::uint64_t> revision;
  client::UndoQuery query;  // without its revision and moments
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::string backup;
  std::string keys;  // a cluster.pub
  undo::Options into_etcd;
  bool yes = false;
  bool dry_run = false;
  DifferenceStyle style{.is_backwards = true};

  // With --force alone, a state of the mirror is the backup.
  [[nodiscard]] bool is_from_backup() const { return !backup.empty() || into_etcd.is_forced; }
};

std::string count_of_keys(std::size_t count) {
  return fmt::format("{} key{}", count, count == 1 ? "" : "s");
}

Result<void> list_plan(const CommonOptions& options, const UndoArguments& arguments,
                       const client::Undo& undo, Listing& listing, Json& members) {
  const recipes::UndoPlan& plan = undo.plan;
  DifferenceStyle style = arguments.style;
  style.is_from_backup = arguments.is_from_backup();
  const DifferenceList list(options, listing, style, undo.outages);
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

// A time such as "10m ago" means a later moment in a second run, so the advice names its revision.
std::string advice_for_interruption(const client::UndoQuery& query, const client::Undo& undo) {
  if (!query.since) return "run the same command again";
  std::string text = fmt::format("run it again with --since {}", undo.since.value());
  if (query.until.time) text += fmt::format(" --until {}", undo.until.value());
  return text;
}

std::string summary_of(const UndoArguments& arguments, const client::UndoQuery& query,
                       const client::Undo& undo) {
  const kv::Moment since = query.since.value_or(kv::Moment());
  std::string when = moment_text(since, undo.since);
  if (!query.until.is_present()) when += " up to " + moment_text(query.until, undo.until);
  if (query.user) when += ", by " + escape(*query.user);
  if (undo.plan.changes.empty() && !undo.plan.left_alone.empty()) return "no key can go back";
  if (undo.plan.changes.empty())
    return since.time ? "nothing to undo since " + when : "nothing to undo";

  std::string scope = (arguments.backup.empty() ? "Since " : "As in the backup at ") + when;
  if (arguments.is_from_backup() && arguments.backup.empty()) scope = "As in the mirror at " + when;
  if (query.revision) scope = fmt::format("Undo of revision {}", query.revision->value());
  std::string text = fmt::format("{}: {}.", scope, undo.plan.counts().text());
  if (undo.plan.steps.size() == 1) return text;
  return text + fmt::format(
                    " That is too much for one transaction, so it takes {} steps and is NOT atomic."
                    " If it is interrupted, {}.",
                    undo.plan.steps.size(), advice_for_interruption(query, undo));
}

std::string refusal_line(const Error& refusal) {
  return fmt::format("This undo would be refused: {}\n", terminal::escape_message(refusal.message));
}

Json undo_members(const client::Undo& undo, const std::vector<std::string>& warnings) {
  const recipes::UndoPlan::Counts counts = undo.plan.counts();
  Json members{{"since", undo.since.value()},   {"steps", undo.plan.steps.size()},
               {"returning", counts.returning}, {"changing", counts.changing},
               {"deleting", counts.deleting},   {"warnings", warnings}};
  if (undo.refusal) members["refusal"] = undo.refusal->message;
  return members;
}

Result<client::UndoQuery> query_of(const CommonOptions& options, const UndoArguments& arguments) {
  if (options.json() && !arguments.yes && !arguments.dry_run) {
    return Error{ErrorCode::configuration, "with JSON output, add --yes or --dry-run"};
  }
  if (!arguments.backup.empty() && !arguments.query.key && !arguments.query.prefix) {
    return Error{ErrorCode::configuration, "--backup needs --prefix or --key"};
  }
  ASSIGN_OR_RETURN(since, parse_moment_option("--since", arguments.since));
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  client::UndoQuery query = arguments.query;
  query.revision = std::optional<Revision>(arguments.revision);
  if (arguments.since) query.since = since;
  query.until = until;
  return query;
}

Result<undo::KeyPlan> plan_key_undo(undo::Planner& planner, const UndoArguments& arguments,
                                    const client::UndoQuery& query) {
  undo::KeyRequest wanted{query};
  if (!arguments.backup.empty()) {
    wanted.backup =
        backup_reader(arguments.backup, arguments.keys, query.since.value_or(kv::Moment()));
  }
  auto made = planner.plan_keys(std::move(wanted), {.tell = say});
  if (!made && made.error().code == ErrorCode::pruned && arguments.backup.empty()) {
    say("--since also takes a later revision. For an earlier moment, a backup may still have the "
        "keys: `paxledger undo --prefix P --backup FILE`");
    if (arguments.into_etcd.is_on) {
      say("If etcd has not compacted that moment yet, `paxledger mirror start` in an empty folder "
          "copies it again");
    }
  }
  return made;
}

void explain_empty_key_plan(const Connection& connection, const UndoArguments& arguments,
                            const client::UndoQuery& query, const client::Undo& undo) {
  client::Client& client = *connection.client;
  if (query.user) hint_at_unknown_user(connection, *query.user);
  if (query.since && !arguments.is_from_backup()) {
    hint_at_earlier_undo(client, query, undo);
    hint_at_short_lived_keys(client, query, undo);
  }
}

Result<ExitCode> undo(const CommonOptions& options, const UndoArguments& arguments) {
  ASSIGN_OR_RETURN(query, query_of(options, arguments));
  ASSIGN_OR_RETURN(range, client::selected_range(query));
  ASSIGN_OR_RETURN(connection, needs_cluster(options, arguments.into_etcd, arguments.backup)
                                   ? connect(options)
                                   : Result<Connection>(Connection()));
  ASSIGN_OR_RETURN(planner,
                   open_planner(connection, arguments.into_etcd, arguments.backup, range.from));
  const undo::Destination& destination = planner->destination();
  ASSIGN_OR_RETURN(made, plan_key_undo(*planner, arguments, query));
  const auto& planned = made.undo;
  // The summary must not name a time whose state the plan does not have.
  if (made.has_moved_start) query.since = kv::Moment{planned->since, {}};
  const std::vector<std::string> warnings = warnings_to_show(made, arguments.dry_run);
  const recipes::UndoPlan& plan = planned->plan;
  const bool is_empty = plan.changes.empty() && plan.left_alone.empty() && connection.client;
  if (is_empty && query.prefix && !planned->refusal) {
    RETURN_IF_ERROR(check_prefix_is_used(*connection.client, {}, *query.prefix));
  }

  Json members = undo_members(*planned, warnings);
  if (arguments.into_etcd.is_on) members["target"] = destination.etcd_text();
  Listing listing(options);
  listing.open(Json::object(), "changes");
  if (auto listed = list_plan(options, arguments, *planned, listing, members); !listed)
    return listing.fail(listed.error());
  // The warnings come after the rows, so that a long plan does not push them off the screen.
  if (!options.json()) listing.finish();
  for (const std::string& warning : warnings) say("warning: " + warning);
  if (is_empty) explain_empty_key_plan(connection, arguments, query, *planned);
  std::string summary = summary_of(arguments, query, *planned);
  if (!plan.changes.empty()) summary += destination_sentence(destination);
  std::optional<Error> refusal = planned->refusal ? planned->refusal : planner->refusal_of(made);
  const bool only_shows = arguments.dry_run || (plan.changes.empty() && !planned->refusal);
  const bool asks = !only_shows && !arguments.yes && !refusal;
  if (!asks) listing.add_text(summary + "\n");
  if (only_shows) {
    if (planned->refusal) listing.add_text(refusal_line(*planned->refusal));
    listing.close(members);
    return listing.finish();
  }
  if (!options.json()) {
    if (const ExitCode code = listing.finish(); code != ExitCode::ok) return code;
    if (asks) RETURN_IF_ERROR(confirm(summary));
  }

  if (const auto held = check_enclosing_lock(options, connection); !held) refusal = held.error();
  const client::Outcome outcome =
      refusal ? client::Outcome::of(*refusal) : planner->write_keys(planned);
  if (outcome.ok()) warn_of_alarm(destination, members);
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
  const auto is_no_key = [](const std::string& text) {
    if (text.find_first_not_of("0123456789+- ") == std::string::npos) return std::string();
    return fmt::format("found '{}', expected a number; for keys, use --prefix or --key", text);
  };
  command.option("revision", arguments->revision, "This revision: all of its keys, or none")
      .check(is_no_key);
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
  add_filter_options(command, arguments->query.only, arguments->query.exclude);
  command.option("--allow-partial", arguments->query.allows_partial,
                 "Take the other keys back if some cannot go back");
  command.option("--as-plain-keys", arguments->query.takes_objects,
                 "Write objects of Kubernetes too, without the checks of `paxledger kube`");
  command
      .option("--backup", arguments->backup,
              "Take the keys from this backup; with --since, as they were then")
      .input()
      .excludes({"revision", "--until", "--user"});
  add_keys_option(command, arguments->keys, "cluster.pub: a majority must have signed the backup")
      .needs("--backup");
  add_into_etcd_options(command, arguments->into_etcd);
  add_force_option(command, arguments->into_etcd).excludes({"revision", "--until", "--user"});
  command.option("-y,--yes", arguments->yes, "Do not ask");
  command.option("--dry-run", arguments->dry_run, "Only show the plan").excludes({"--yes"});
  add_style_options(command, arguments->style);
  command.example("Take back the last change of a key", "paxledger undo --key config/timeout");
  command.example("See what undoing ten minutes would do",
                  "paxledger undo --prefix config/ --since 10m --dry-run");
  command.example("Bring back only what was deleted",
                  "paxledger undo --prefix config/ --since 10m --only deleted");
  command.synonyms = {"revert", "rollback"};
}

}  // namespace paxledger::cli
