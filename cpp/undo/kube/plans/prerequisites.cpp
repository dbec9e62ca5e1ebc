#include "undo/kube/plans/prerequisites.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/candidates.hpp"
#include "undo/kube/plans/snapshots.hpp"
#include "undo/kube/plans/volumes.hpp"

namespace paxledger::kube {

void await_deletion(Row& row, const std::string& subject, const StoredObject& terminating) {
  const arguments::Words finalizers =
      Object(terminating.value.view()).metadata().texts("finalizers");
  const std::string holders =
      finalizers.empty() ? "" : ", and waits for " + arguments::join(finalizers, ", ");
  row.decide(Row::Action::blocked, fmt::format("{} is still being deleted{}", subject, holders));
  row.awaits_deletion = true;
}

Result<void> Prerequisites::check(Row& row) {
  const auto returns = [&row] { return row.action == Row::Action::restore; };
  const Object object(row.old->value.view());
  if (returns()) RETURN_IF_ERROR(check_clean_up(row, object));
  for (const std::string& key : prerequisites_of(row, kinds_)) {
    if (returns()) RETURN_IF_ERROR(check_prerequisite(row, object, key));
  }
  if (returns()) RETURN_IF_ERROR(check_owners(row, object));
  if (row.writes()) RETURN_IF_ERROR(check_encryption(row));
  return {};
}

Result<std::optional<StoredObject>> Prerequisites::present(const std::string& key) {
  if (const auto row = rows_.find(key); row != rows_.end()) return row->second.present;
  return lookup_.present(key);
}

// A controller removes old dependents only after a new version or run. Without one, it is rather an
// interrupted undelete that has brought back the owner alone.
bool Prerequisites::is_idle_since_backup(const std::string& key, const Row& row,
                                         const StoredObject& present) const {
  if (!request_.backup || !request_.backup->contains(key)) return false;
  const Object saved(request_.backup->at(key).view());
  const Object owner(present.value.view());
  const std::vector<Owner> owners = Object(row.old->value.view()).owners();
  return std::ranges::count(owners, owner.uid(), &Owner::uid) > 0 &&
         saved.metadata().number("generation") == owner.metadata().number("generation") &&
         saved.status().raw("lastScheduleTime") == owner.status().raw("lastScheduleTime");
}

// An old ReplicaSet or Job that was deleted under a living controller would be deleted again.
Result<void> Prerequisites::check_clean_up(Row& row, const Object& object) {
  if (row.is_named || !is_kept_as_history(row.name, object)) return {};
  std::vector<std::string> keys = prerequisites_of(row, kinds_);
  for (const Owner& owner : object.owners())
    keys.push_back(kinds_.key_of(owner, row.name.namespace_name));
  for (const std::string& key : keys) {
    if (key.empty()) return {};
    ASSIGN_OR_RETURN(then,
                     row.deleted == Revision(0) ? present(key) : store_.get_at(key, row.deleted));
    if (!is_alive(then) || is_idle_since_backup(key, row, *then)) return {};
  }
  row.decide(
      Row::Action::left,
      "its controller keeps only the newest, and may have removed it; name it to bring it back");
  return {};
}

Result<void> Prerequisites::check_prerequisite(Row& row, const Object& object,
                                               const std::string& key) {
  const ObjectName name = *kinds_.name_of(key);
  ASSIGN_OR_RETURN(version, present(key));
  if (version && !needed_.contains(key)) {
    needed_[key] = {is_alive(version), versions_of(Object(version->value.view()))};
  }
  if (!version && rows_.contains(key)) {
    row.needs.push_back(key);
  } else if (!version) {
    report_absent(row, name);
  } else if (!needed_[key].is_alive) {
    await_deletion(row, name.text(), *version);
  } else if (name.is(kVolumes)) {
    RETURN_IF_ERROR(check_volume_of_claim(store_, request_, row,
                                          {.key = key, .name = name, .present = version}));
  } else if (is_snapshot_content(name)) {
    if (erases_its_snapshot(Object(version->value.view())))
      row.warn(fmt::format("the deletion policy of {} may be erasing its data", name.text()));
  } else if (name.is(kDefinitions) && object.is_readable()) {
    const std::vector<std::string>& defined = needed_[key].versions;
    const std::string stored = split(object.api_version(), '/').back();
    if (!defined.empty() && std::ranges::count(defined, stored) == 0) {
      row.decide(Row::Action::blocked, "its definition no longer has the version " + stored);
    }
  }
  return {};
}

void Prerequisites::report_absent(Row& row, const ObjectName& needed) const {
  if (selector_.excludes(needed) && !row.is_named) {
    return row.decide(Row::Action::left,
                      fmt::format("it needs {}, which is excluded", needed.text()));
  }
  row.decide(Row::Action::blocked,
             fmt::format("it needs {}, which is deleted and not in this plan", needed.text()));
}

// The garbage collector deletes an object once none of its owners exists with the right UID.
Result<void> Prerequisites::check_owners(Row& row, const Object& object) {
  bool has_living_owner = false;
  std::string lost;
  for (const Owner& owner : object.owners()) {
    const std::string key = kinds_.key_of(owner, row.name.namespace_name);
    if (key.empty()) {
      has_living_owner = true;  // If that is wrong, apply_plan() will notice.
      continue;
    }
    const auto is_owner = [&owner](const std::optional<StoredObject>& each) {
      return each &&
             (is_encrypted(each->value.view()) || Object(each->value.view()).uid() == owner.uid);
    };
    ASSIGN_OR_RETURN(version, present(key));
    const auto planned = rows_.find(key);
    if (is_owner(version) && is_alive(version)) {
      has_living_owner = true;
    } else if (planned != rows_.end() && is_owner(planned->second.old) && !is_alive(version)) {
      row.owners.push_back(key);
    } else {
      lost = key;
    }
  }
  if (has_living_owner) return {};
  row.needs.insert(row.needs.end(), row.owners.begin(), row.owners.end());
  if (!row.owners.empty() || lost.empty()) return {};
  ASSIGN_OR_RETURN(successor, present(lost));
  const ObjectName name = *kinds_.name_of(lost);
  if (!is_alive(successor)) {
    report_absent(row, name);
  } else {
    row.decide(Row::Action::blocked, fmt::format("its owner {} has another UID now", name.text()));
  }
  return {};
}

Result<Prerequisites::KeyUse> Prerequisites::use_of(const std::string& folder,
                                                    const Encryption& encryption) {
  const std::string key =
      fmt::format("{}:{}:{}", encryption.provider, encryption.version, encryption.longest_key);
  if (const auto known = key_uses_.find({folder, key}); known != key_uses_.end())
    return known->second;
  KeyUse use;
  const auto range = kv::KeyRange::of_prefix(kinds_.key_of(folder, "", ""));
  RETURN_IF_ERROR(store_.scan(range, {}, [&](const kv::ScanItem& item) {
    use.is_used = read_encryption(item.value.view()).has_key_of(encryption);
    use.newest_other = std::max(use.newest_other, item.revision);
    return !use.is_used;
  }));
  key_uses_[{folder, key}] = use;
  return use;
}

// One value that kube-apiserver cannot decrypt breaks every list of its kind. Its configuration
// is not in the store, but a key is only retired after all objects were written with another.
Result<void> Prerequisites::check_encryption(Row& row) {
  const Encryption encryption = read_encryption(row.old->value.view());
  const std::string name(encryption.key);
  const bool is_plain = !is_encrypted(row.old->value.view());
  const std::string how = is_plain ? "stored without encryption" : "encrypted with key " + name;
  ASSIGN_OR_RETURN(use, use_of(row.name.kind.folder, encryption));
  const auto fits = [&encryption](const std::string& each) { return encryption.fits(each); };
  const bool is_confirmed = use.is_used || std::ranges::any_of(request_.encryption_keys, fits);
  if (!is_confirmed && use.newest_other > row.old->revision) {
    row.decide(Row::Action::blocked, fmt::format("{}, which seems retired; if kube-apiserver "
                                                 "still reads that, add --encryption-key {}",
                                                 how, name));
  } else if (!is_plain) {
    row.warn(is_confirmed ? how : how + ", which kube-apiserver must still have");
  }
  return {};
}

}  // namespace paxledger::kube
