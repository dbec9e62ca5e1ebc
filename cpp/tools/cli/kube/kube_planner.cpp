#include "tools/cli/kube/kube_planner.hpp"

#include <algorithm>
#include <utility>

#include "client/keys/known_period.hpp"
#include "client/keys/undo_start.hpp"
#include "core/kubernetes/object.hpp"
#include "tools/cli/history/into_etcd.hpp"
#include "tools/cli/history/past_options.hpp"

namespace paxledger::cli {
namespace {

// Refuses a moment that would mislead, and warns of changes within its second.
Result<Revision> find_kube_start(client::Client& client, const KubeUndoArguments& arguments,
                                 const kv::Moment& since) {
  const kube::Selection& selection = arguments.request.selection;
  const kube::Kinds kinds(selection.prefix);
  const auto matters = [&](const kv::Difference& each) {
    const auto name = kinds.name_of(each.last.key.view());
    if (!name || name->kind.is_noise() || !each.before) return false;
    if (!selection.namespace_name.empty() && !name->namespace_name.empty() &&
        name->namespace_name != selection.namespace_name)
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

// Returns the earliest state to which a plan without --since goes back.
Revision start_of_last_changes(const kube::Plan& plan) {
  Revision start = plan.request.since ? plan.since : plan.revision;
  for (const kube::Row& row : plan.rows) {
    if (row.changed != Revision(0)) start = std::min(start, Revision(row.changed.value() - 1));
  }
  return start;
}

}  // namespace

Result<kube::Request> kube_request_of(const CommonOptions& options,
                                      const KubeUndoArguments& arguments, const kv::Moment& since) {
  kube::Request request = arguments.request;
  const kube::Selection& selection = request.selection;
  if (selection.objects.empty() && selection.namespace_name.empty() && !selection.all_namespaces &&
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
    if (arguments.into_etcd.is_forced) request.backup_words.emplace_back("--force");
  }
  return request;
}

kube::Pace kube_pace_of(const KubeUndoArguments& arguments) {
  kube::Pace pace = arguments.pace;
  if (arguments.no_wait) pace.wait_max = {};
  pace.on_wait = [last = std::string()](const std::string& reason) mutable {
    if (std::exchange(last, reason) != reason) say(reason);
  };
  return pace;
}

KubePlanner::KubePlanner(client::Client* cluster, undo::Destination& destination,
                         const KubeUndoArguments& arguments)
    : cluster_(cluster),
      destination_(destination),
      arguments_(arguments),
      rescue_(destination.check_writable() ? arguments.consent() : DiskRescue::Consent::only_tell) {
}

Result<void> KubePlanner::add_backup(kube::Request& request, const kv::Moment& since) {
  if (arguments_.backup.file.empty() || request.backup) return {};
  ASSIGN_OR_RETURN(objects, arguments_.backup.read(request.selection, since));
  RETURN_IF_ERROR(destination_.check_backup(objects, request.selection.prefix));
  request.backup = std::make_shared<const kube::Backup>(std::move(objects));
  return {};
}

// The disks cannot wait for a slow mirror, and etcd alone shows those that still have their claims.
Result<void> KubePlanner::await_mirror(const kube::Request& request) {
  Result<void> reached = destination_.catch_up(std::chrono::seconds(1));
  if (reached || reached.error().code != ErrorCode::no_quorum) return reached;
  RETURN_IF_ERROR(rescue_.run(*destination_.store_without_history(), request));
  say("the mirror is behind etcd; waiting for it");
  return destination_.catch_up();
}

void KubePlanner::fit_to_gaps(kube::Request& request) {
  if (!request.since) return;
  client::KnownPeriod period =
      client::known_period(destination_.mirror().gaps, *request.since, request.until);
  request.since = period.since;
  request.until = period.until;
  warnings_ = std::move(period.warnings);
}

void KubePlanner::add_warnings(const kube::Plan& plan) {
  if (!arguments_.since && !plan.request.backup) {
    const kv::Moment start{start_of_last_changes(plan), {}};
    warnings_ = client::known_period(destination_.mirror().gaps, start, {}).warnings;
  }
  for (const std::string& warning : destination_.warnings()) warnings_.push_back(warning);
  if (!plan.request.backup || !arguments_.into_etcd.is_on) return;
  const auto encrypted = std::ranges::count_if(plan.rows, [](const kube::Row& row) {
    return row.writes() && kubernetes::is_encrypted(row.old->value.view());
  });
  if (encrypted > 0) warnings_.push_back(old_key_warning(static_cast<std::size_t>(encrypted)));
}

Result<kube::Plan> KubePlanner::plan(kube::Request request, const kv::Moment& since) {
  request.has_history = cluster_ != nullptr;
  for (const std::string& word : destination_.words()) request.connection_words.push_back(word);
  // Not even Retain may be written into an etcd that the backup shows to be the wrong one.
  if (arguments_.into_etcd.is_on) RETURN_IF_ERROR(add_backup(request, since));
  RETURN_IF_ERROR(await_mirror(request));
  store_ = destination_.store();
  fit_to_gaps(request);
  RETURN_IF_ERROR(rescue_.run(*store_, request));

  RETURN_IF_ERROR(add_backup(request, since));
  if (request.since) {
    ASSIGN_OR_RETURN(start, find_kube_start(*cluster_, arguments_, *request.since));
    request.since = kv::Moment{start, {}};
  }
  kube::Pace pace = kube_pace_of(arguments_);
  pace.on_wait = [&, tell = pace.on_wait](const std::string& reason) {
    if (const auto looked = rescue_.run(*store_, request); !looked)
      say("warning: cannot look for disks in danger: " + looked.error().message);
    tell(reason);
  };
  ASSIGN_OR_RETURN(made, kube::make_plan(*store_, request, pace));
  add_warnings(made);
  return made;
}

}  // namespace paxledger::cli
