#include "undo/kube/plans/volumes.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/advice.hpp"
#include "undo/kube/plans/snapshots.hpp"

namespace paxledger::kube {
namespace {

constexpr const char* kPolicyField = "persistentVolumeReclaimPolicy";

// What the history says about a volume that has Retain now.
struct Rescue {
  Revision last_erasing;  // the last state with an erasing policy; 0 if there was none
  bool was_late = false;  // A provisioner begins to erase on the release. Retain does not stop it.
};

Result<Rescue> find_rescue(Store& store, const Request& request, const std::string& key,
                           Revision until) {
  const Revision since = request.since ? *request.since->revision : Revision(0);
  Rescue rescue;
  const auto look_at = [&rescue](std::string_view value, Revision state) {
    const Object volume(value);
    if (!erases_its_data(volume)) return;
    const std::string phase = volume.status().text("phase");
    rescue.last_erasing = std::max(rescue.last_erasing, state);
    if (phase == "Released" || phase == "Failed") rescue.was_late = true;
  };
  const auto read =
      store.each_change(kv::KeyRange::of_key(key), since, until, [&](const kv::PastChange& change) {
        if (change.value) look_at(change.value->view(), change.revision);
      });
  if (!read && read.error().code != ErrorCode::pruned) return read.error();
  ASSIGN_OR_RETURN(then, store.get_at(key, since));
  if (then) look_at(then->value.view(), since);
  return rescue;
}

void doubt_data(Row& row, const std::string& warning) {
  row.may_lack_data = true;
  row.warn(warning);
}

// Nothing erases a volume whose claim exists. It can go only because somebody forced it to.
Result<bool> had_its_claim(Store& store, const Kinds& kinds, const Object& volume,
                           const std::optional<Deletion>& deletion) {
  const std::string key = claim_key_of(kinds, volume);
  if (key.empty()) return false;
  ASSIGN_OR_RETURN(claim, deletion ? store.get_at(key, deletion->revision) : store.get(key));
  if (!claim) return false;
  const Object object(claim->value.view());
  return !object.is_readable() || object.uid() == volume.spec().part("claimRef").text("uid");
}

// Only a history tells whether a volume has got Retain in time.
void compare_policy_with_backup(const Request& request, Row& claim, const Row& volume) {
  const auto saved = request.backup->find(volume.key);
  if (saved == request.backup->end() || !erases_its_data(Object(saved->second.view()))) return;
  claim.warn(
      "its volume got Retain after the backup, so check its data; afterwards, this sets the old "
      "policy again");
  claim.commands = command_of(request_for(request, Request::Verb::undo, volume.name));
}

}  // namespace

std::string reclaim_policy_of(const Object& volume) {
  return volume.spec().text(kPolicyField);
}

bool erases_its_data(const Object& volume) {
  const std::string policy = reclaim_policy_of(volume);
  return (policy == "Delete" || policy == "Recycle") && volume.spec().has("claimRef");
}

SharedBytes retained(const Object& volume) {
  Fields spec = volume.spec();
  spec.set_text(kPolicyField, "Retain");
  Fields fields = volume.fields();
  fields.set_part("spec", spec);
  return SharedBytes(volume.with_fields(fields));
}

std::string claim_key_of(const Kinds& kinds, const Object& volume) {
  const Fields claim = volume.spec().part("claimRef");
  const std::string key = kinds.key_of(kClaims, claim.text("namespace"), claim.text("name"));
  return kinds.name_of(key) ? key : std::string();
}

Result<bool> would_erase(Lookup& lookup, const Kinds& kinds, const Row& row, const Object& old,
                         const Object& present) {
  if (is_snapshot_content(row.name))
    return !row.is_named && erases_its_snapshot(old) && !erases_its_snapshot(present);
  if (!row.name.is(kVolumes) || erases_its_data(present)) return false;
  if (!old.is_readable()) return true;  // An encrypted value can have any policy.
  if (!erases_its_data(old)) return false;
  const std::string claim = claim_key_of(kinds, old);
  if (!row.is_named || claim.empty() || !present.is_readable()) return true;
  return lookup.is_doomed(claim, old.spec().part("claimRef").text("uid"));
}

Result<void> judge_deleted_volume(Store& store, const Request& request, const Kinds& kinds,
                                  Row& row) {
  const Object old(row.old->value.view());
  if (!old.is_readable()) {
    doubt_data(row,
               "its reclaim policy cannot be read; unless that was Retain, its disk is erased");
    return {};
  }
  ASSIGN_OR_RETURN(deletion, store.find_deletion(row.key, {}));
  if (deletion && !is_same_object(deletion->last.value.view(), row.old->value.view()))
    deletion.reset();
  const Object last(deletion ? deletion->last.value.view() : row.old->value.view());
  if (erases_its_data(last)) {
    ASSIGN_OR_RETURN(is_whole, had_its_claim(store, kinds, last, deletion));
    if (!is_whole) {
      row.decide(Row::Action::blocked, "its reclaim policy has deleted the data on it");
      return {};
    }
  } else if (deletion) {
    ASSIGN_OR_RETURN(rescue, find_rescue(store, request, row.key, deletion->revision));
    if (rescue.was_late)
      doubt_data(row, "it got the policy Retain after it was released, so check its data");
  }
  if (!erases_its_data(old)) return {};
  row.warn(
      fmt::format("it returns with the reclaim policy Retain; once its claim is in place, "
                  "this sets {} again",
                  reclaim_policy_of(old)));
  row.commands = command_to_revert(request, row);
  row.old->value = retained(old);
  return {};
}

Result<void> check_volume_of_claim(Store& store, const Request& request, Row& claim,
                                   const Row& volume) {
  const Object object(volume.present->value.view());
  const Fields holder = object.spec().part("claimRef");
  const std::string name = volume.name.text();
  if (!object.is_readable()) {
    claim.warn(name + " is encrypted; check with kubectl that it becomes Bound");
    return {};
  }
  if (holder.has("uid") && holder.text("uid") != Object(claim.old->value.view()).uid()) {
    claim.decide(Row::Action::blocked, fmt::format("{} now belongs to {}/{}", name,
                                                   holder.text("namespace"), holder.text("name")));
    return {};
  }
  if (erases_its_data(object)) {
    doubt_data(claim, fmt::format("the reclaim policy of {} may be deleting its data", name));
    return {};
  }
  if (!request.has_history) {
    compare_policy_with_backup(request, claim, volume);
    return {};
  }
  ASSIGN_OR_RETURN(rescue, find_rescue(store, request, volume.key, volume.present->revision));
  if (rescue.was_late)
    doubt_data(claim, name + " got the policy Retain after it was released, so check its data");
  if (rescue.last_erasing == Revision(0)) return {};
  Request undo = request_for(request, Request::Verb::undo, volume.name);
  undo.backup.reset();
  undo.since = kv::Moment{rescue.last_erasing, {}};
  claim.warn("its volume keeps Retain; afterwards, this sets the old policy again");
  claim.commands = command_of(undo);
  return {};
}

}  // namespace paxledger::kube
