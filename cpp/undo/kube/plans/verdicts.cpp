#include "undo/kube/plans/verdicts.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "undo/kube/objects/manifest.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"
#include "undo/kube/plans/controller_fields.hpp"
#include "undo/kube/plans/prerequisites.hpp"
#include "undo/kube/plans/services.hpp"
#include "undo/kube/plans/snapshots.hpp"
#include "undo/kube/plans/volumes.hpp"

namespace paxledger::kube {
namespace {

// A plan may advise to delete an object of these kinds. Others can take data with them, as a
// namespace or a StatefulSet does. The volume of a claim is kept first.
constexpr std::string_view kReplaceableFolders[] = {
    "configmaps", "daemonsets", "deployments", kJobs, kClaims, kPods, "secrets", kServices};

// Finalizers that begin with these texts remove nothing, or have rules of their own here.
constexpr std::string_view kUnderstoodFinalizers[] = {"batch.kubernetes.io/",
                                                      "customresourcecleanup.apiextensions.k8s.io",
                                                      "foregroundDeletion",
                                                      "groupsnapshot.storage.kubernetes.io/",
                                                      "kubernetes.io/",
                                                      "networking.k8s.io/",
                                                      "orphan",
                                                      "snapshot.storage.kubernetes.io/"};

bool is_undecodable(const StoredObject& version) {
  return !is_encrypted(version.value.view()) && !document_of(version.value.view());
}

// Skipping an object is a failure if the user has asked for it by name.
void skip(Row& row, Row::Action action, const char* reason) {
  row.decide(row.is_named ? Row::Action::blocked : action, reason);
}

// An operator removes its finalizer after it has cleaned up, for example a database in a cloud.
void warn_of_finalizers(Row& row, const Object& object) {
  arguments::Words finalizers = object.metadata().texts("finalizers");
  std::erase_if(finalizers, [](const std::string& name) {
    return std::ranges::any_of(kUnderstoodFinalizers,
                               [&name](std::string_view each) { return name.starts_with(each); });
  });
  if (finalizers.empty()) return;
  row.warn(fmt::format("what its finalizer {} has removed outside Kubernetes does not return",
                       arguments::join(finalizers, " or ")));
}

// Returns a line that deletes the present object, and keeps the disk of a claim.
Commands command_to_make_room(const Row& row) {
  Commands deletion =
      shell_line("kubectl delete", {row.name.text(), "-n", row.name.namespace_name});
  if (!row.name.is(kClaims) || deletion.empty()) return deletion;
  const Object claim(row.present->value.view());
  const std::string volume = claim.spec().text("volumeName");
  if (claim.is_readable() && volume.empty()) return deletion;
  const Commands patch =
      claim.is_readable() ? command_to_retain(volume) : command_to_retain_volume_of(row.name);
  return patch.empty() ? patch : Commands{patch.front() + " && " + deletion.front()};
}

class Judge {
 public:
  Judge(Store& store, const Request& request, const Selector& selector, const RowsByKey& rows)
      : store_(store),
        request_(request),
        kinds_(selector.kinds()),
        lookup_(store, kinds_),
        prerequisites_(store, lookup_, request, selector, rows) {}

  Result<void> judge(Row& row) {
    if (row.writes()) RETURN_IF_ERROR(judge_alone(row));
    if (row.writes()) RETURN_IF_ERROR(prerequisites_.check(row));
    return {};
  }

 private:
  Result<void> judge_alone(Row& row) {
    const std::optional<StoredObject>& known = row.old ? row.old : row.present;
    const Object object(known ? known->value.view() : "");
    if (!known) {
      row.decide(Row::Action::back);
    } else if (is_transient(row.name, object) || (!row.old && object.has_controller())) {
      skip(row, Row::Action::remade, "a controller manages it");
    } else if (!row.old) {
      skip(row, Row::Action::left, "it did not exist then");
    } else if (!row.present) {
      return judge_deleted(row, object);
    } else if (!is_alive(row.present)) {
      return judge_terminating(row);
    } else if (is_hook(object) && !row.is_named &&
               !is_same_object(row.old->value.view(), row.present->value.view())) {
      row.decide(Row::Action::left, "it is a hook, which Helm makes anew for each run");
    } else {
      return request_.verb == Request::Verb::undo ? judge_changed(row) : judge_existing(row);
    }
    return {};
  }

  Result<void> judge_deleted(Row& row, const Object& object) {
    if (is_undecodable(*row.old)) {
      row.decide(Row::Action::blocked, "its value cannot be decoded");
    } else if (object.is_terminating()) {
      skip(row, Row::Action::left, "it was already being deleted then");
    } else if (is_expiring_job(row.name, object)) {
      skip(row, Row::Action::left, "it had finished, and has a time to live");
    } else if (is_hook_for_one_run(object) && !row.is_named) {
      row.decide(Row::Action::left, "it is a hook, which Helm deletes after its run");
    } else if (row.name.is(kVolumes)) {
      return judge_deleted_volume(store_, request_, kinds_, row);
    } else if (is_snapshot_content(row.name)) {
      return judge_deleted_content(store_, row);
    } else if (row.name.is(kJobs) || row.name.is("cronjobs")) {
      return judge_deleted_work(row, object);
    } else {
      warn_of_finalizers(row, object);
    }
    return {};
  }

  // The history has the last status of a Job (sources.cpp). A backup may be older than its end.
  Result<void> judge_deleted_work(Row& row, const Object& object) {
    if (has_finished(row.name, object)) return {};
    if (!object.is_readable()) {
      row.warn("its status cannot be read; it runs again unless that says it has finished");
    } else if (!row.name.is(kJobs)) {
      if (request_.backup) row.warn("it may repeat the last run that was due since the backup");
    } else if (request_.backup && !row.is_named) {
      row.decide(Row::Action::left, "it may have finished after the backup; this runs it again");
      row.commands = command_of(request_for(request_, request_.verb, row.name));
    } else {
      row.warn("it had not finished, and starts Pods again");
    }
    return {};
  }

  // A deleted volume stays until its claim goes, so waiting for it is of no use.
  Result<void> judge_terminating(Row& row) {
    await_deletion(row, "it", *row.present);
    const Object volume(row.present->value.view());
    const std::string claim = row.name.is(kVolumes) ? claim_key_of(kinds_, volume) : "";
    if (claim.empty()) return {};
    ASSIGN_OR_RETURN(is_doomed,
                     lookup_.is_doomed(claim, volume.spec().part("claimRef").text("uid")));
    if (is_doomed) return {};
    row.awaits_deletion = false;
    row.decide(Row::Action::blocked,
               "it is being deleted, and waits for its claim; this keeps its disk, lets the object "
               "go, and brings it back");
    const Commands keep = command_to_retain(row.name.name);
    const Commands release = shell_line(
        "kubectl patch", {"pv/" + row.name.name, "-p", R"({"metadata":{"finalizers":null}})"});
    const Commands again = command_of(request_for(request_, request_.verb, row.name));
    if (keep.empty() || release.empty() || again.empty()) return {};
    if (request_.since || request_.backup)
      row.commands = {keep.front() + " && " + release.front(), again.front()};
    return {};
  }

  // Returns the obstacle, if one blocks the row.
  Result<std::string> judge_revert(Row& row) {
    const std::string_view before = row.old->value.view();
    const std::string_view now = row.present->value.view();
    if (has_same_content(before, now)) {
      row.decide(Row::Action::back);
      return std::string();
    }
    const Object old(content_for(row, now).view());
    const Object present(now);
    ASSIGN_OR_RETURN(is_unsafe, would_erase(lookup_, kinds_, row, old, present));
    std::string obstacle;
    if (has_same_own_content(row, before, now)) {
      row.decide(row.autoscaler.empty() ? Row::Action::remade : Row::Action::left,
                 row.autoscaler.empty() ? "" : "only its autoscaler has changed it");
    } else if (is_undecodable(*row.old) || is_undecodable(*row.present)) {
      row.decide(Row::Action::blocked, "its value cannot be decoded");
    } else if (is_unsafe) {
      skip(row, Row::Action::left,
           row.is_named && old.is_readable()
               ? "its old reclaim policy could erase its data, since its claim is gone or going"
               : "its old reclaim policy could erase its data");
    } else if (is_encrypted(before) || is_encrypted(now)) {
      row.action = Row::Action::revert;
      row.warn("the whole object goes back, with its status and UID");
    } else if (present.has_controller() && !row.is_named) {
      row.decide(Row::Action::remade);
    } else if (obstacle = obstacle_to_revert(row.name, old, present); !obstacle.empty()) {
      row.decide(Row::Action::blocked, obstacle);
    } else {
      row.action = Row::Action::revert;
      if (!row.autoscaler.empty())
        row.warn("its replicas stay, since the autoscaler " + row.autoscaler + " sets them");
    }
    return obstacle;
  }

  Result<void> judge_changed(Row& row) {
    ASSIGN_OR_RETURN(obstacle, judge_revert(row));
    if (row.writes()) check_lost_claims(row);
    if (obstacle.empty()) return {};
    const std::string_view now = row.present->value.view();
    const bool is_immutable = Object(now).fields().number("immutable") != 0;
    if (is_same_object(row.old->value.view(), now) && !is_immutable) return {};
    return advise_replacement(row, obstacle);
  }

  // If the replicas came back alone, the StatefulSet would give them new, empty claims.
  void check_lost_claims(Row& row) const {
    const Object present(row.present->value.view());
    if (!row.is_named || !deletes_claims_when_scaled(row.name, present)) return;
    const Object old(content_for(row, row.present->value.view()).view());
    if (old.spec().number("replicas") <= present.spec().number("replicas")) return;
    Request both = request_for(request_, Request::Verb::undo, row.name);
    both.selection.objects = {"statefulsets,pvc"};
    if (!both.since) both.since = kv::Moment{Revision(row.changed.value() - 1), {}};
    row.decide(Row::Action::blocked,
               "it has deleted the claims of its lost replicas; this takes both back");
    row.commands = command_of(both);
  }

  // The object should be undeleted, but its key exists.
  Result<void> judge_existing(Row& row) {
    const std::string_view before = row.old->value.view();
    const std::string_view now = row.present->value.view();
    if (is_same_object(before, now)) {
      row.decide(Row::Action::back);
    } else if (is_full_replacement(row.name, before, now) ||
               has_same_own_content(row, before, now)) {
      row.decide(Row::Action::left, "it was created again");
    } else if (is_encrypted(now) && row.deleted == Revision(0)) {
      row.decide(Row::Action::left, "it exists, with another encrypted value");
    } else {
      return advise_on_new_object(row);
    }
    return {};
  }

  // Tells whether the present object had this name before the deleted one, and so has returned.
  Result<bool> has_predecessor_returned(const Row& row) {
    if (!request_.since) return false;
    const Revision since = *request_.since->revision;
    const std::string_view now = row.present->value.view();
    ASSIGN_OR_RETURN(then, store_.get_at(row.key, since));
    bool was_there = then && is_same_object(then->value.view(), now);
    RETURN_IF_ERROR(store_.each_change(
        kv::KeyRange::of_key(row.key), since, row.deleted, [&](const kv::PastChange& change) {
          if (change.value && is_same_object(change.value->view(), now)) was_there = true;
        }));
    return was_there;
  }

  Result<void> advise_on_new_object(Row& row) {
    ASSIGN_OR_RETURN(is_repaired, has_predecessor_returned(row));
    if (is_repaired) {
      row.decide(Row::Action::left, "the object that had its name before it is back");
      return {};
    }
    Row reverted = row;
    reverted.is_named = true;
    ASSIGN_OR_RETURN(obstacle, judge_revert(reverted));
    if (reverted.writes()) RETURN_IF_ERROR(check_result(reverted));
    const std::string problem = "a new object has its name";
    if (reverted.writes()) {
      row.decide(Row::Action::blocked, problem + "; this gives it the old content");
      row.commands = command_to_revert(request_, row);
      return {};
    }
    if (!obstacle.empty()) return advise_replacement(row, problem + ", and " + obstacle);
    row.decide(Row::Action::blocked, problem + ", and " + reverted.note);
    return {};
  }

  // Advises to delete the present object only if the old one could then return.
  Result<void> advise_replacement(Row& row, const std::string& problem) {
    row.decide(Row::Action::blocked, problem);
    if (std::ranges::count(kReplaceableFolders, row.name.kind.folder) == 0) return {};
    Row restored{
        .key = row.key, .name = row.name, .old = row.old, .deleted = row.deleted, .is_named = true};
    RETURN_IF_ERROR(judge_deleted(restored, Object(row.old->value.view())));
    if (restored.writes()) RETURN_IF_ERROR(check_result(restored));
    if (!restored.writes()) {
      row.warn("the old one cannot return, because " + restored.note);
      return {};
    }
    if (!restored.needs.empty()) return {};  // What else is deleted may not return.
    if (restored.may_lack_data) row.warn("the old disk may be erased, so check its data");
    Request again = request_for(request_, request_.verb, row.name);
    if (!again.since && !again.backup)
      again.since = kv::Moment{Revision(row.changed.value() - 1), {}};
    if (again.verb == Request::Verb::undelete && !again.backup) again.until = {row.deleted, {}};
    const Commands first = command_to_make_room(row);
    const Commands second = command_of(again);
    if (first.empty() || second.empty()) return {};
    row.warn(row.name.is(kClaims) ? "once its Pods and whatever made it are stopped, this replaces "
                                    "it and keeps both disks"
                                  : "this replaces it");
    row.commands = {first.front(), second.front()};
    return {};
  }

  // Runs the checks that another plan would run on this row.
  Result<void> check_result(Row& row) {
    RETURN_IF_ERROR(prerequisites_.check(row));
    if (!row.writes() || !row.name.is(kServices)) return {};
    if (!service_claims_) {
      ASSIGN_OR_RETURN(claims, ServiceClaims::read(store_, kinds_));
      service_claims_ = std::move(claims);
    }
    const std::string conflict = service_claims_->conflict_of(row.name, row.old->value.view());
    if (!conflict.empty()) row.decide(Row::Action::blocked, conflict);
    return {};
  }

  Store& store_;
  const Request& request_;
  const Kinds& kinds_;
  Lookup lookup_;
  Prerequisites prerequisites_;
  std::optional<ServiceClaims> service_claims_;
};

}  // namespace

Result<void> judge(Store& store, const Request& request, const Selector& selector,
                   RowsByKey& rows) {
  Judge each_row(store, request, selector, rows);
  for (auto& [key, row] : rows) RETURN_IF_ERROR(each_row.judge(row));
  return {};
}

}  // namespace paxledger::kube
