// kube undelete and kube undo: show a plan, ask, write, and report what has not stayed.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "client/keys/undo_start.hpp"
#include "core/kubernetes/object.hpp"
#include "tools/cli/history/past_options.hpp"
#include "tools/cli/kube/interruption.hpp"
#include "tools/cli/kube/kube_commands.hpp"
#include "tools/cli/kube/kube_disks.hpp"
#include "tools/cli/kube/kube_mistakes.hpp"
#include "tools/cli/kube/kube_plan_text.hpp"
#include "tools/kube/plans/plan.hpp"

namespace paxledger::cli {
namespace {

using KubeAction = kube::Row::Action;

struct KubeUndoArguments {
  kube::Request request;  // without its moments and its backup
  kube::Pace pace;
  std::optional<std::string> since;
  std::optional<std::string> until;
  std::vector<std::string> only;
  KubeBackupArguments backup;
  kube::DiffStyle style;
  bool no_wait = false;
  bool yes = false;
  bool dry_run = false;

  [[nodiscard]] bool is_undo() const { return request.verb == kube::Request::Verb::undo; }
  [[nodiscard]] KubePlanPrinter printer() const { return {request.selection, style}; }
  [[nodiscard]] DiskRescue::Consent consent() const {
    if (dry_run) return DiskRescue::Consent::only_tell;
    return yes ? DiskRescue::Consent::given : DiskRescue::Consent::ask;
  }
};

// Refuses a moment that would mislead, and warns of changes within its second.
Result<Revision> find_kube_start(client::Client& client, const KubeUndoArguments& arguments,
                                 const kv::Moment& since) {
  const kube::Selection& selection = arguments.request.selection;
  const kube::Kinds kinds(selection.prefix);
  const auto matters = [&](const kv::Difference& each) {
    const auto name = kinds.name_of(each.last.key.view());
    if (!name || name->kind.is_noise() || !each.before) return false;
    if (!selection.space.empty() && !name->space.empty() && name->space != selection.space)
      return false;
    if (!each.last.value) return true;
    return arguments.is_undo() &&
           !kubernetes::has_same_content(each.before->value.view(), each.last.value->view());
  };
  ASSIGN_OR_RETURN(start, client::await<Result<client::UndoStart>>([&](const auto& done) {
                     client::find_undo_start(
                         client, {kv::KeyRange::of_prefix(kinds.prefix()), since, {}, matters}, {},
                         done);
                   }));
  for (const std::string& warning : start.warnings) say("warning: " + warning);
  return start.revision;
}

// Reads nothing, so the request lacks its backup.
Result<kube::Request> kube_request_of(const CommonOptions& options,
                                      const KubeUndoArguments& arguments, const kv::Moment& since) {
  kube::Request request = arguments.request;
  const kube::Selection& selection = request.selection;
  if (selection.objects.empty() && selection.space.empty() && !selection.all_namespaces &&
      selection.release.empty()) {
    return Error{ErrorCode::configuration,
                 "select objects: -n NAMESPACE, -A, --release NAME, or KIND/NAME"};
  }
  ASSIGN_OR_RETURN(until, moment_of("--until", arguments.until));
  request.until = until;
  if (!arguments.only.empty()) {
    if (!arguments.since && arguments.backup.file.empty()) {
      return Error{ErrorCode::configuration, "--only requires --since or --backup"};
    }
    request.takes_deleted = std::ranges::count(arguments.only, "deleted") > 0;
    request.takes_changed = std::ranges::count(arguments.only, "changed") > 0;
  }
  const auto add = [](arguments::Words& words, const char* option, const std::string& value) {
    if (!value.empty()) words.insert(words.end(), {option, value});
  };
  add(request.connection_words, "-f", options.file);
  for (const std::string& endpoint : options.endpoints)
    add(request.connection_words, "--endpoint", endpoint);
  if (arguments.backup.file.empty()) {
    if (arguments.since) request.since = since;
  } else {
    add(request.backup_words, "--backup", arguments.backup.file);
    add(request.backup_words, "--keys", arguments.backup.keys);
    add(request.backup_words, "--since", arguments.since.value_or(""));
  }
  return request;
}

// Reads the backup, or checks the moment. Both can take a while.
Result<void> add_old_state(client::Client& client, const KubeUndoArguments& arguments,
                           const kv::Moment& since, kube::Request& request) {
  if (!arguments.backup.file.empty()) {
    ASSIGN_OR_RETURN(objects, arguments.backup.read(request.selection, since));
    request.backup = std::make_shared<const kube::Backup>(std::move(objects));
  } else if (arguments.since) {
    ASSIGN_OR_RETURN(start, find_kube_start(client, arguments, since));
    request.since = kv::Moment{start, {}};
  }
  return {};
}

kube::Pace kube_pace_of(const KubeUndoArguments& arguments) {
  kube::Pace pace = arguments.pace;
  if (arguments.no_wait) pace.wait_max = {};
  pace.on_wait = [last = std::string()](const std::string& reason) mutable {
    if (std::exchange(last, reason) != reason) say(reason);
  };
  return pace;
}

// The disks come before all that takes time, and again before each pause.
Result<kube::Plan> save_disks_and_plan(client::Client& client, kube::Store& store,
                                       const KubeUndoArguments& arguments, const kv::Moment& since,
                                       kube::Request request, DiskRescue& rescue) {
  RETURN_IF_ERROR(rescue.run(request));
  RETURN_IF_ERROR(add_old_state(client, arguments, since, request));
  kube::Pace pace = kube_pace_of(arguments);
  pace.on_wait = [&, tell = pace.on_wait](const std::string& reason) {
    if (const auto looked = rescue.run(request); !looked)
      say("warning: cannot look for disks in danger: " + looked.error().message);
    tell(reason);
  };
  return kube::make_plan(store, request, pace);
}

// Returns a reminder for the last line, which is all that some people read.
std::string reminder_of_notes(const kube::Plan& plan) {
  std::size_t count = 0;
  for (const kube::Note& note : plan.notes) count += note.rows.size();
  if (count > 0) return fmt::format("; {} more outside the selection, see the notes above", count);
  return plan.notes.empty() ? "" : "; see the notes above";
}

ExitCode report_applied(const CommonOptions& options, const KubeUndoArguments& arguments,
                        const kube::Applied& applied, const std::string& reminder, Json json) {
  json["complete"] = applied.is_complete();
  json["back"] = applied.back;
  json["remade"] = applied.remade;
  json["removed"] = applied.removed;
  json["missing"] = arguments.printer().rows_json(applied.missing);
  json["revisions"] = Json::array();
  arguments::Words revisions;
  revisions.reserve(applied.revisions.size());
  for (const Revision revision : applied.revisions) {
    json["revisions"].push_back(revision.value());
    revisions.push_back(std::to_string(revision.value()));
  }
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
  if (!revisions.empty())
    text += fmt::format(" (revision{} {})", revisions.size() == 1 ? "" : "s",
                        arguments::join(revisions, ", "));
  const ExitCode printed = print(options, json, text + reminder);
  return applied.is_complete() ? printed : ExitCode::compare_failed;
}

std::string kube_interruption_text(const kube::Plan& plan, const kube::Applied& applied) {
  std::string text = "interrupted before any write was confirmed";
  if (!applied.revisions.empty()) {
    text =
        fmt::format("interrupted: objects were written up to revision {}, but some may be missing",
                    applied.revisions.back().value());
  }
  if (plan.request.backup) return text + ". To continue, run the command again";
  // Without a moment, a second run would undo the first.
  if (!plan.request.since) return text + ". See `kube history` before you run it again";
  return fmt::format("{}. To continue, run it again with --since {}", text, plan.since.value());
}

Result<ExitCode> take_objects_back(const CommonOptions& options,
                                   const KubeUndoArguments& arguments) {
  if (options.json() && !arguments.yes && !arguments.dry_run) {
    return Error{ErrorCode::configuration, "with JSON output, add --yes or --dry-run"};
  }
  ASSIGN_OR_RETURN(since, parse_moment_option("--since", arguments.since));
  ASSIGN_OR_RETURN(connection, connect_for_kube(options));
  ASSIGN_OR_RETURN(request, kube_request_of(options, arguments, since));
  std::stop_source stop;
  const auto store = kube::store_of(*connection.client, stop.get_token());
  DiskRescue rescue(*store, arguments.consent());
  ASSIGN_OR_RETURN(plan, save_disks_and_plan(*connection.client, *store, arguments, since,
                                             std::move(request), rescue));
  if (plan.rows.empty()) RETURN_IF_ERROR(explain_empty_kube_plan(*store, plan));
  RETURN_IF_ERROR(check_kube_exclusions(*store, plan, arguments.yes));

  const std::string disks = rescue.reminder(plan);
  std::string summary = plan.summary() + disks;
  if (plan.request.since)
    summary = fmt::format("Since {}: {}", moment_text(since, plan.since), summary);
  Json json = Json::object();
  if (plan.request.since) json["since"] = plan.since.value();
  if (options.json()) {
    json["disks"] = rescue.json();
    json["objects"] = arguments.printer().rows_json(plan.rows);
    json["notes"] = arguments.printer().notes_json(plan.notes);
  }
  const std::string text = options.json() ? "" : arguments.printer().plan_text(plan);
  if (arguments.dry_run ||
      (!options.json() && std::ranges::none_of(plan.rows, &kube::Row::writes))) {
    const ExitCode printed = print(options, json, text + summary);
    return plan.count(KubeAction::blocked) == 0 ? printed : ExitCode::compare_failed;
  }
  if (!options.json()) {
    std::cout << text << (arguments.yes ? summary + "\n" : "") << std::flush;
    if (!std::cout) return Error{ErrorCode::io, "cannot print the plan; nothing was written"};
    if (!arguments.yes) RETURN_IF_ERROR(confirm(summary));
  }
  const StopOnInterrupt interrupt(stop);
  const kube::Applied applied = kube::apply_plan(*store, plan, kube_pace_of(arguments));
  if (applied.error && stop.stop_requested()) {
    say(kube_interruption_text(plan, applied));
    std::raise(SIGINT);  // A shell ends its script only if the step died of the signal.
  }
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
