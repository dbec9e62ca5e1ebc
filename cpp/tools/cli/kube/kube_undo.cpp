// kube undelete and kube undo: show a plan, ask, write, and report what has not stayed.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "tools/cli/history/into_etcd.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/keys/key_options.hpp"
#include "tools/cli/kube/interruption.hpp"
#include "tools/cli/kube/kube_commands.hpp"
#include "tools/cli/kube/kube_disks.hpp"
#include "tools/cli/kube/kube_mistakes.hpp"
#include "tools/cli/kube/kube_plan_text.hpp"
#include "tools/cli/kube/kube_undo_arguments.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::cli {
namespace {

using KubeAction = kube::Row::Action;

// Returns a reminder for the last line, which is all that some people read.
std::string reminder_of_notes(const kube::Plan& plan) {
  std::size_t count = 0;
  for (const kube::Note& note : plan.notes) count += note.rows.size();
  if (count > 0) return fmt::format("; {} more outside the selection, see the notes above", count);
  return plan.notes.empty() ? "" : "; see the notes above";
}

std::string written_revisions_text(const std::vector<Revision>& revisions) {
  constexpr std::size_t kListedMax = 20;
  if (revisions.size() > kListedMax) {
    return fmt::format("{} revisions from {} to {}", revisions.size(), revisions.front().value(),
                       revisions.back().value());
  }
  arguments::Words numbers;
  numbers.reserve(revisions.size());
  for (const Revision revision : revisions) numbers.push_back(std::to_string(revision.value()));
  return (revisions.size() == 1 ? "revision " : "revisions ") + arguments::join(numbers, ", ");
}

ExitCode report_applied(const CommonOptions& options, const KubeUndoArguments& arguments,
                        const kube::Applied& applied, const std::string& reminder, Json json) {
  json["complete"] = applied.is_complete();
  json["back"] = applied.back;
  json["remade"] = applied.remade;
  json["removed"] = applied.removed;
  json["missing"] = arguments.printer().rows_json(applied.missing);
  json["revisions"] = Json::array();
  for (const Revision revision : applied.revisions) json["revisions"].push_back(revision.value());
  if (applied.error) {
    Error error = *applied.error;
    const bool is_unknown = error.code == ErrorCode::timeout;
    if (is_unknown || !applied.revisions.empty()) {
      const bool can_repeat = arguments.since || !arguments.backup.file.empty();
      error.message += "; some objects may have gone back. ";
      error.message += can_repeat ? "Run the command again with the same moment"
                                  : "See `kube history` before you run it again";
    }
    if (!options.json()) return report(options, error, is_unknown);
    json.update(error_json(error, is_unknown));
    print(options, json, "");
    return exit_code_of(error.code);
  }
  const char* verdict = arguments.is_undo() ? "undone" : "undeleted";
  std::string text = fmt::format("{}{}: {} {} back", arguments.printer().rows_text(applied.missing),
                                 applied.is_complete() ? verdict : "incomplete", applied.back,
                                 applied.back == 1 ? "object is" : "objects are");
  if (applied.remade > 0) text += fmt::format(", {} created again by controllers", applied.remade);
  if (applied.removed > 0) text += fmt::format(", {} of Helm's records removed", applied.removed);
  if (!applied.is_complete()) text += fmt::format(", {} NOT", applied.missing.size());
  if (!applied.revisions.empty()) text += " (" + written_revisions_text(applied.revisions) + ")";
  const ExitCode printed = print(options, json, text + reminder);
  return applied.is_complete() ? printed : ExitCode::compare_failed;
}

std::string kube_interruption_text(const undo::ObjectPlan& made, const kube::Applied& applied) {
  const kube::Plan& plan = made.plan;
  std::string text = "interrupted before any write was confirmed";
  if (!applied.revisions.empty()) {
    text =
        fmt::format("interrupted: objects were written up to revision {}, but some may be missing",
                    applied.revisions.back().value());
  }
  if (plan.request.backup && !made.saved_revision)
    return text + ". To continue, run the command again";
  // Without a moment, a second run would undo the first.
  if (!plan.request.since && !made.saved_revision)
    return text + ". See `kube history` before you run it again";
  return fmt::format("{}. To continue, run it again with --since {}", text,
                     made.saved_revision.value_or(plan.since).value());
}

Json kube_plan_json(const KubeUndoArguments& arguments, const undo::ObjectPlan& made,
                    const DiskRescue& rescue) {
  Json json = Json::object();
  if (made.plan.request.since) json["since"] = made.plan.since.value();
  json["disks"] = rescue.json();
  json["objects"] = arguments.printer().rows_json(made.plan.rows);
  json["notes"] = arguments.printer().notes_json(made.plan.notes);
  const std::vector<std::string> warnings = warnings_to_show(made, arguments.dry_run);
  if (!warnings.empty()) json["warnings"] = warnings;
  return json;
}

// The summary never names a time whose state the plan does not have.
std::string kube_plan_summary(const undo::ObjectPlan& made, const kv::Moment& since) {
  const kube::Plan& plan = made.plan;
  if (!plan.request.since) return plan.summary();
  const kv::Moment named = made.has_moved_start ? kv::Moment() : since;
  return fmt::format("Since {}: {}", moment_text(named, plan.since), plan.summary());
}

DiskRescue::Consent consent_of(const KubeUndoArguments& arguments, const undo::Planner& planner) {
  if (arguments.dry_run || !planner.destination().check_writable()) {
    return DiskRescue::Consent::only_tell;
  }
  return arguments.yes ? DiskRescue::Consent::given : DiskRescue::Consent::ask;
}

Result<ExitCode> take_objects_back(const CommonOptions& options,
                                   const KubeUndoArguments& arguments) {
  if (options.json() && !arguments.yes && !arguments.dry_run) {
    return Error{ErrorCode::configuration, "with JSON output, add --yes or --dry-run"};
  }
  ASSIGN_OR_RETURN(since, parse_moment_option("--since", arguments.since));
  ASSIGN_OR_RETURN(connection, needs_cluster(options, arguments.into_etcd, arguments.backup.file)
                                   ? connect_for_kube(options)
                                   : Result<Connection>(Connection()));
  ASSIGN_OR_RETURN(wanted, object_request_of(options, arguments, since));
  std::stop_source stop;
  const std::string prefix = kube::Kinds(wanted.request.selection.prefix).prefix();
  ASSIGN_OR_RETURN(planner, open_planner(connection, arguments.into_etcd, arguments.backup.file,
                                         prefix, stop.get_token()));
  const undo::Destination& destination = planner->destination();
  DiskRescue rescue(consent_of(arguments, *planner));
  ASSIGN_OR_RETURN(made, planner->plan_objects(std::move(wanted), rescue.dialog()));
  const kube::Plan& plan = made.plan;
  if (plan.rows.empty()) RETURN_IF_ERROR(explain_empty_kube_plan(planner->store(), plan));
  RETURN_IF_ERROR(check_kube_exclusions(planner->store(), plan));

  Json json = options.json() ? kube_plan_json(arguments, made, rescue) : Json::object();
  if (arguments.into_etcd.is_on) json["target"] = destination.etcd_text();
  if (!options.json()) std::cout << arguments.printer().plan_text(plan) << std::flush;
  // The warnings come after the rows, so that a long plan does not push them off the screen.
  for (const std::string& each : warnings_to_show(made, arguments.dry_run)) say("warning: " + each);
  const bool writes = std::ranges::any_of(plan.rows, &kube::Row::writes);
  const std::string disks = rescue.reminder(plan);
  std::string summary = kube_plan_summary(made, since) + disks;
  if (writes) summary += destination_sentence(destination);
  if (arguments.dry_run || (!options.json() && !writes)) {
    const ExitCode printed = print(options, json, summary);
    return plan.count(KubeAction::blocked) == 0 ? printed : ExitCode::compare_failed;
  }
  if (const auto refusal = planner->refusal_of(made); refusal && writes) {
    if (!options.json()) std::cout << summary << "\n" << std::flush;
    return report_applied(options, arguments, {.error = refusal}, "", std::move(json));
  }
  if (!options.json()) {
    std::cout << (arguments.yes ? summary + "\n" : "") << std::flush;
    if (!std::cout) return Error{ErrorCode::io, "cannot print the plan; nothing was written"};
    if (!arguments.yes) RETURN_IF_ERROR(confirm(summary));
  }
  if (const auto held = check_enclosing_lock(options, connection); !held) {
    return report_applied(options, arguments, {.error = held.error()}, "", std::move(json));
  }
  const StopOnInterrupt interrupt(stop);
  const kube::Applied applied = planner->write_objects(plan, kube_pace_of(arguments));
  if (applied.error && stop.stop_requested()) {
    say(kube_interruption_text(made, applied));
    std::raise(SIGINT);  // A shell ends its script only if the step died of the signal.
  }
  if (!applied.error) warn_of_alarm(destination, json);
  const std::string reminder = reminder_of_notes(plan) + (disks.empty() ? "" : "." + disks);
  return report_applied(options, arguments, applied, reminder, std::move(json));
}

void add_kube_plan_options(Command& command, KubeUndoArguments& arguments, const char* since_help) {
  add_selection_options(command, arguments.request.selection);
  add_moment(command, "--since", arguments.since, since_help);
  arguments.backup.add_to(command);
  add_moment(command, "--until", arguments.until, "Only what happened up to this moment [now]")
      .needs("--since")
      .excludes({"--backup"});
  command.option("--encryption-key", arguments.request.encryption_keys,
                 "kube-apiserver still has the key of this name; repeatable");
  command.option("--settle", arguments.pace.settle, "The time that the controllers get to react");
  command.option("--wait", arguments.pace.wait_max, "How long to wait for the deleting to stop");
  command.option("--no-wait", arguments.no_wait, "Plan at once").excludes({"--wait"});
  add_into_etcd_options(command, arguments.into_etcd);
  add_force_option(command, arguments.into_etcd).excludes({"--until"});
  command.option("-y,--yes", arguments.yes, "Do not ask, and keep the disks that are in danger");
  command.option("--dry-run", arguments.dry_run, "Only show the plan").excludes({"--yes"});
  command.notes += std::string(command.notes.empty() ? "" : " ") +
                   "The exit code is 3 if a selected object cannot go back, or does not stay.";
}

}  // namespace

void add_kube_undo_commands(CommandLine& line) {
  const auto deleted = std::make_shared<KubeUndoArguments>();
  Command& undelete = line.add("kube undelete", "Bring deleted objects back, with their UIDs",
                               take_objects_back, deleted);
  add_kube_plan_options(undelete, *deleted, "What was deleted after this moment");
  undelete.example("Bring back a namespace, or what was deleted in it",
                   "paxledger kube undelete -n shop --since '10m ago'");
  undelete.example("Take back a helm uninstall",
                   "paxledger kube undelete --release web -n shop --since 10m");
  undelete.example("See which Secrets would return",
                   "paxledger kube undelete secrets -A --since 1h --dry-run");

  const auto changed = std::make_shared<KubeUndoArguments>();
  changed->request.verb = kube::Request::Verb::undo;
  Command& revert =
      line.add("kube undo", "Give objects their earlier content", take_objects_back, changed);
  add_kube_plan_options(revert, *changed, "The content at this moment [before the last change]");
  revert.option("--only", changed->only, "Only objects that were deleted, or changed")
      .comma_separated()
      .one_of({"deleted", "changed"});
  revert.option("--show-secrets", changed->style.show_secrets, "Show the data of Secrets");
  revert.example("Take back a bad apply", "paxledger kube undo deployment/web -n shop");
  revert.example("Take back the last helm upgrade", "paxledger kube undo --release web -n shop");
  revert.example("See what setting a namespace back would do",
                 "paxledger kube undo -n shop --since 1h --dry-run");
}

}  // namespace paxledger::cli
