#include "undo/object_planning.hpp"

#include <algorithm>
#include <iterator>

#include "base/try.hpp"
#include "client/history/undo_start.hpp"
#include "core/kubernetes/object.hpp"
#include "undo/period.hpp"

namespace paxledger::undo {
namespace {

Subject subject_of(const kube::Selection& selection) {
  return {kube::Kinds(selection.prefix).prefix(), selection.namespace_name};
}

// Tells whether the request would take back this change, if that were after its moment.
bool is_relevant(const kube::Request& request, const kube::Kinds& kinds,
                 const kv::Difference& change) {
  const auto name = kinds.name_of(change.last.key.view());
  if (!name || name->kind.is_noise() || !change.before) return false;
  const std::string& wanted = request.selection.namespace_name;
  if (!wanted.empty() && !name->namespace_name.empty() && name->namespace_name != wanted) {
    return false;
  }
  if (!change.last.value) return true;
  return request.verb == kube::Request::Verb::undo &&
         !kubernetes::has_same_content(change.before->value.view(), change.last.value->view());
}

// Returns the earliest state to which a plan without a moment goes back.
Revision start_of_last_changes(const kube::Plan& plan) {
  Revision start = plan.request.since ? plan.since : plan.revision;
  for (const kube::Row& row : plan.rows) {
    if (row.changed != Revision(0)) start = std::min(start, Revision(row.changed.value() - 1));
  }
  return start;
}

}  // namespace

Result<ObjectPlan> ObjectPlanning::run() {
  const Result<void> planned = plan();
  if (made_.is_stopped) {
    made_.plan = {.request = request_};
  } else if (!planned) {
    return planned.error();
  }
  return std::move(made_);
}

Result<void> ObjectPlanning::plan() {
  request_.has_history = cluster_ != nullptr && !destination_.is_after_restore();
  for (const std::string& word : destination_.words()) request_.connection_words.push_back(word);
  if (destination_.is_after_restore()) RETURN_IF_ERROR(use_mirror_as_backup());
  // Not even Retain may be written into an etcd that the backup shows to be the wrong one.
  if (destination_.is_into_etcd()) RETURN_IF_ERROR(add_backup());
  RETURN_IF_ERROR(await_mirror());
  if (made_.is_stopped) return {};

  store_ = destination_.store(end_pauses_.get_token());
  const std::optional<kv::Moment> named_since = request_.since;
  const kv::Moment named_until = request_.until;
  if (named_since) {
    const auto period = client::known_period(destination_.mirror().gaps, *named_since, named_until);
    request_.since = period.since;
    request_.until = period.until;
  }
  RETURN_IF_ERROR(save_disks());
  if (made_.is_stopped) return {};

  RETURN_IF_ERROR(add_backup());
  if (named_since) RETURN_IF_ERROR(fix_start(*named_since, named_until));
  RETURN_IF_ERROR(make_plan());
  return named_since || request_.backup ? Result<void>() : check_last_changes();
}

Result<void> ObjectPlanning::use_mirror_as_backup() {
  ASSIGN_OR_RETURN(read, mirror_as_backup(*cluster_, destination_.mirror(), request_.since,
                                          subject_of(request_.selection), dialog_, made_));
  backup_ = std::move(read);
  request_.since.reset();
  request_.backup_words = {"--since", std::to_string(made_.saved_revision->value()), "--force"};
  return {};
}

Result<void> ObjectPlanning::add_backup() {
  if (!backup_ || request_.backup) return {};
  ASSIGN_OR_RETURN(objects, read_objects(backup_, request_.selection));
  RETURN_IF_ERROR(destination_.check_backup(objects, request_.selection.prefix));
  request_.backup = std::make_shared<const kube::Backup>(std::move(objects));
  return {};
}

// The disks cannot wait for a slow mirror, and etcd alone shows those that still have their claims.
Result<void> ObjectPlanning::await_mirror() {
  Result<void> reached = destination_.catch_up(std::chrono::seconds(1));
  if (reached || reached.error().code != ErrorCode::no_quorum) return reached;
  store_ = destination_.store_without_history();
  RETURN_IF_ERROR(save_disks());
  if (made_.is_stopped) return {};
  dialog_.tell("the mirror is behind etcd; waiting for it");
  return destination_.catch_up();
}

Result<void> ObjectPlanning::save_disks() {
  ASSIGN_OR_RETURN(found, kube::find_disks_in_danger(*store_, request_));
  Dialog::Disks own;
  Dialog::Disks others;
  for (const kube::Disk& disk : found) {
    if (seen_disks_.insert(disk.text()).second) (disk.can_be_kept() ? own : others).push_back(disk);
  }
  if (own.empty() && others.empty()) return {};
  const Dialog::Answer answer = dialog_.ask_about_disks(own, others);
  made_.is_stopped = answer == Dialog::Answer::stop;
  if (answer == Dialog::Answer::keep && !own.empty()) {
    const Result<void> kept = kube::keep_disks(*store_, own);
    if (!kept) dialog_.tell("cannot set the reclaim policy: " + kept.error().message);
  }
  own.insert(own.end(), others.begin(), others.end());
  dialog_.report_disks(request_, own);
  made_.disks.insert(made_.disks.end(), own.begin(), own.end());
  return {};
}

// Refuses a moment that would mislead, and warns of changes within its second.
Result<void> ObjectPlanning::fix_start(const kv::Moment& since, const kv::Moment& until) {
  ASSIGN_OR_RETURN(period, check_period(*cluster_, destination_.mirror(), since, until,
                                        subject_of(request_.selection), dialog_));
  made_.has_moved_start = destination_.mirror().gaps.find(since).has_value();
  made_.warnings = std::move(period.warnings);
  made_.outages = std::move(period.outages);
  const kube::Kinds kinds(request_.selection.prefix);
  const auto matters = [&](const kv::Difference& each) {
    return is_relevant(request_, kinds, each);
  };
  const client::UndoStartQuery query{
      kv::KeyRange::of_prefix(kinds.prefix()), period.since, {}, matters};
  ASSIGN_OR_RETURN(start, client::await<Result<client::UndoStart>>([&](const auto& done) {
                     client::find_undo_start(*cluster_, query, {}, done);
                   }));
  request_.since = kv::Moment{start.revision, {}};
  return {};
}

Result<void> ObjectPlanning::make_plan() {
  if (!waits_despite_disks_ && !made_.disks.empty()) pace_.wait_max = {};
  pace_.on_wait = [this, last = std::string()](const std::string& reason) mutable {
    if (const auto looked = save_disks(); !looked) {
      dialog_.tell("warning: cannot look for disks in danger: " + looked.error().message);
    }
    if (made_.is_stopped) end_pauses_.request_stop();
    if (std::exchange(last, reason) != reason) dialog_.tell(reason);
  };
  ASSIGN_OR_RETURN(plan, kube::make_plan(*store_, request_, pace_));
  made_.plan = std::move(plan);
  return {};
}

Result<void> ObjectPlanning::check_last_changes() {
  const kv::Moment start{start_of_last_changes(made_.plan), {}};
  ASSIGN_OR_RETURN(period, check_period(*cluster_, destination_.mirror(), start, {},
                                        subject_of(request_.selection), dialog_));
  made_.warnings = std::move(period.warnings);
  made_.outages = std::move(period.outages);
  return {};
}

}  // namespace paxledger::undo
