#include "tools/kube/volumes.hpp"

#include <fmt/format.h>

#include "base/try.hpp"
#include "tools/kube/advice.hpp"
#include "tools/kube/rules.hpp"

namespace paxledger::kube {
namespace {

constexpr const char* kPolicyField = "persistentVolumeReclaimPolicy";

// A provisioner begins to erase when the volume is released. A later Retain does not stop it.
Result<bool> was_released_for_erasing(Store& store, const std::string& key, Revision since,
                                      Revision until) {
  bool was_released = false;
  const auto read =
      store.each_change(kv::KeyRange::of_key(key), since, until, [&](const kv::PastChange& change) {
        const Object volume(change.value ? change.value->view() : "");
        const std::string phase = volume.status().text("phase");
        if (erases_its_data(volume) && (phase == "Released" || phase == "Failed"))
          was_released = true;
      });
  if (!read && read.error().code != ErrorCode::pruned) return read.error();
  return was_released;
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
    row.warn("its reclaim policy cannot be read; unless that was Retain, its disk is erased");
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
    const Revision since = request.since ? *request.since->revision : Revision(0);
    ASSIGN_OR_RETURN(is_late, was_released_for_erasing(store, row.key, since, deletion->revision));
    if (is_late) row.warn("it got the policy Retain after it was released, so check its data");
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

Result<void> check_volume_of_claim(Store& store, Row& claim, const std::string& key,
                                   const ObjectName& name, const Version& volume) {
  const Object object(volume.value.view());
  const Fields holder = object.spec().part("claimRef");
  if (!object.is_readable()) {
    claim.warn(
        fmt::format("{} is encrypted; check with kubectl that it becomes Bound", name.text()));
  } else if (holder.has("uid") && holder.text("uid") != Object(claim.old->value.view()).uid()) {
    claim.decide(Row::Action::blocked, fmt::format("{} now belongs to {}/{}", name.text(),
                                                   holder.text("namespace"), holder.text("name")));
  } else if (erases_its_data(object)) {
    claim.warn(fmt::format("the reclaim policy of {} may be deleting its data", name.text()));
  } else if (claim.deleted != Revision(0)) {
    ASSIGN_OR_RETURN(is_late, was_released_for_erasing(store, key, claim.deleted, volume.revision));
    if (is_late) {
      claim.warn(fmt::format("{} got the policy Retain after it was released, so check its data",
                             name.text()));
    }
  }
  return {};
}

}  // namespace paxledger::kube
