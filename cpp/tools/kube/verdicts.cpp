#include "tools/kube/verdicts.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/try.hpp"
#include "cmdline/arguments/words.hpp"
#include "tools/kube/manifest.hpp"
#include "tools/kube/rules.hpp"

namespace paxledger::kube {
namespace {

bool is_undecodable(const Version& version) {
  return !is_encrypted(version.value.view()) && !document_of(version.value.view());
}

// Skipping an object is a failure if the user has asked for it by name.
void skip(Row& row, Row::Action action, const char* reason) {
  row.decide(row.is_named ? Row::Action::blocked : action, reason);
}

void await_deletion(Row& row, const std::string& subject, const Version& terminating) {
  const arguments::Words finalizers =
      Object(terminating.value.view()).metadata().texts("finalizers");
  const std::string holders =
      finalizers.empty() ? "" : ", and waits for " + arguments::join(finalizers, ", ");
  row.decide(Row::Action::blocked, fmt::format("{} is still being deleted{}", subject, holders));
  row.awaits_deletion = true;
}

bool erases_its_data(const Object& volume) {
  const std::string policy = volume.spec().text("persistentVolumeReclaimPolicy");
  return (policy == "Delete" || policy == "Recycle") && volume.spec().has("claimRef");
}

// People set the policy Retain to rescue a disk. The phase does not matter, because a volume that
// is bound now may be released before the write. An encrypted value can have any policy.
bool may_start_erasing(const Object& old, const Object& present) {
  return (!old.is_readable() || erases_its_data(old)) && !erases_its_data(present);
}

void judge_revert(Row& row, const Object& old) {
  const std::string_view before = row.old->value.view();
  const std::string_view now = row.present->value.view();
  if (has_same_content(before, now)) return row.decide(Row::Action::back);
  if (is_undecodable(*row.old) || is_undecodable(*row.present)) {
    return row.decide(Row::Action::blocked, "its value cannot be decoded");
  }
  if (row.name.is(kVolumes) && may_start_erasing(old, Object(now))) {
    return row.decide(Row::Action::blocked,
                      "its old reclaim policy could erase its data; edit it with kubectl");
  }
  if (is_encrypted(before) || is_encrypted(now)) {
    return row.decide(Row::Action::revert, "the whole object goes back, with its status and UID");
  }
  const Object present(now);
  if (present.has_controller() && !row.is_named) return row.decide(Row::Action::remade);
  const std::string obstacle = obstacle_to_revert(row.name, old, present);
  row.decide(obstacle.empty() ? Row::Action::revert : Row::Action::blocked, obstacle);
}

// The object should be undeleted, but its key exists.
void judge_existing(Row& row) {
  const std::string_view before = row.old->value.view();
  const std::string_view now = row.present->value.view();
  if (is_same_object(before, now)) return row.decide(Row::Action::back);
  if (is_full_replacement(row.name, before, now))
    return row.decide(Row::Action::left, "it was created again");
  if (is_encrypted(now) && row.deleted == Revision(0)) {
    return row.decide(Row::Action::left, "it exists, with another encrypted value");
  }
  row.decide(Row::Action::blocked,
             "a new object has its name; `kube undo` gives that the old content");
}

void judge_alone(Row& row, Request::Verb verb) {
  const std::optional<Version>& known = row.old ? row.old : row.present;
  if (!known) return row.decide(Row::Action::back);
  const Object object(known->value.view());
  if (is_transient(row.name, object) || (!row.old && object.has_controller())) {
    return skip(row, Row::Action::remade, "a controller manages it");
  }
  if (!row.old) return skip(row, Row::Action::left, "it did not exist then; kubectl can delete it");
  if (row.present && !is_alive(row.present)) return await_deletion(row, "it", *row.present);
  if (row.present)
    return verb == Request::Verb::undo ? judge_revert(row, object) : judge_existing(row);

  if (is_undecodable(*row.old))
    return row.decide(Row::Action::blocked, "its value cannot be decoded");
  if (object.is_terminating())
    return skip(row, Row::Action::left, "it was already being deleted then");
  if (is_expiring_job(row.name, object))
    return skip(row, Row::Action::remade, "it had finished, and has a time to live");
  if (row.name.is(kVolumes) && erases_its_data(object)) {
    row.decide(Row::Action::blocked, "its reclaim policy has deleted the data on it");
  } else if (row.name.is(kVolumes) && !object.is_readable()) {
    row.warn("its reclaim policy cannot be checked, and could erase its data");
  }
}

class Surroundings {
 public:
  Surroundings(Store& store, const Request& request, const Selector& selector,
               const RowsByKey& rows)
      : store_(store),
        request_(request),
        selector_(selector),
        kinds_(selector.kinds()),
        rows_(rows) {}

  Result<void> check(Row& row) {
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

 private:
  // What the present objects of a kind say about one encryption key.
  struct KeyUse {
    bool is_used = false;
    Revision newest_other;  // the last write with another key
  };

  // A definition can have a megabyte, so it is parsed only once for all its objects.
  struct Needed {
    bool is_alive = false;
    std::vector<std::string> versions;
  };

  Result<std::optional<Version>> present(const std::string& key) {
    if (const auto row = rows_.find(key); row != rows_.end()) return row->second.present;
    if (!present_.contains(key)) {
      ASSIGN_OR_RETURN(version, store_.get(key));
      present_[key] = std::move(version);
    }
    return present_[key];
  }

  // Returns an empty key for a kind that is not stored here, such as one of an aggregated API.
  [[nodiscard]] std::string owner_key(const Row& row, const Owner& owner) const {
    const Kind* kind = kinds_.find(owner.api_version, owner.kind);
    if (kind == nullptr) return {};
    const std::string key = kinds_.key_of(
        kind->folder, kind->scope == Kind::Scope::cluster ? "" : row.name.space, owner.name);
    return kinds_.name_of(key) ? key : std::string();
  }

  // An old ReplicaSet or Job that was deleted under a living controller would be deleted again.
  Result<void> check_clean_up(Row& row, const Object& object) {
    if (row.is_named || !is_kept_as_history(row.name, object)) return {};
    std::vector<std::string> keys = prerequisites_of(row, kinds_);
    for (const Owner& owner : object.owners()) keys.push_back(owner_key(row, owner));
    for (const std::string& key : keys) {
      if (key.empty()) return {};
      ASSIGN_OR_RETURN(then,
                       row.deleted == Revision(0) ? present(key) : store_.get_at(key, row.deleted));
      if (!is_alive(then)) return {};
    }
    row.decide(Row::Action::remade, "its controller has removed it");
    return {};
  }

  Result<void> check_prerequisite(Row& row, const Object& object, const std::string& key) {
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
      check_volume(row, object, name, Object(version->value.view()));
    } else if (name.is(kDefinitions) && object.is_readable()) {
      const std::vector<std::string>& defined = needed_[key].versions;
      const std::string stored = split(object.api_version(), '/').back();
      if (!defined.empty() && std::ranges::count(defined, stored) == 0) {
        row.decide(Row::Action::blocked, "its definition no longer has the version " + stored);
      }
    }
    return {};
  }

  void report_absent(Row& row, const ObjectName& needed) const {
    if (selector_.excludes(needed) && !row.is_named) {
      return row.decide(Row::Action::left,
                        fmt::format("it needs {}, which is excluded", needed.text()));
    }
    row.decide(Row::Action::blocked,
               fmt::format("it needs {}, which is deleted and not in this plan", needed.text()));
  }

  static void check_volume(Row& row, const Object& claim, const ObjectName& name,
                           const Object& volume) {
    const Fields holder = volume.spec().part("claimRef");
    if (holder.has("uid") && holder.text("uid") != claim.uid()) {
      row.decide(Row::Action::blocked, fmt::format("{} now belongs to {}/{}", name.text(),
                                                   holder.text("namespace"), holder.text("name")));
    } else if (erases_its_data(volume)) {
      row.warn(fmt::format("the reclaim policy of {} may be deleting its data", name.text()));
    }
  }

  // The garbage collector deletes an object once none of its owners exists with the right UID.
  Result<void> check_owners(Row& row, const Object& object) {
    bool has_living_owner = false;
    std::string lost;
    for (const Owner& owner : object.owners()) {
      const std::string key = owner_key(row, owner);
      if (key.empty()) {
        has_living_owner = true;  // If that is wrong, apply_plan() will notice.
        continue;
      }
      const auto is_owner = [&owner](const std::optional<Version>& each) {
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
      row.decide(Row::Action::blocked,
                 fmt::format("its owner {} has another UID now", name.text()));
    }
    return {};
  }

  Result<KeyUse> use_of(const std::string& folder, const std::string& key) {
    if (const auto known = key_uses_.find({folder, key}); known != key_uses_.end())
      return known->second;
    KeyUse use;
    const auto range = kv::KeyRange::of_prefix(kinds_.key_of(folder, "", ""));
    RETURN_IF_ERROR(store_.scan(range, {}, [&](const kv::ScanItem& item) {
      use.is_used = encryption_key_of(item.value.view()) == key;
      use.newest_other = std::max(use.newest_other, item.revision);
      return !use.is_used;
    }));
    key_uses_[{folder, key}] = use;
    return use;
  }

  // One value that kube-apiserver cannot decrypt breaks every list of its kind. Its configuration
  // is not in the store, but a key is only retired after all objects were written with another.
  Result<void> check_encryption(Row& row) {
    const std::string key = encryption_key_of(row.old->value.view());
    const std::string name = split(key, ':').back();
    const bool is_plain = !is_encrypted(row.old->value.view());
    const std::string how = is_plain ? "stored without encryption" : "encrypted with key " + name;
    ASSIGN_OR_RETURN(use, use_of(row.name.kind.folder, key));
    const bool is_confirmed = use.is_used || std::ranges::count(request_.encryption_keys, name) > 0;
    if (!is_confirmed && use.newest_other > row.old->revision) {
      row.decide(Row::Action::blocked, fmt::format("{}, which seems retired; if kube-apiserver "
                                                   "still reads that, add --encryption-key {}",
                                                   how, name));
    } else if (!is_plain) {
      row.warn(is_confirmed ? how : how + ", which kube-apiserver must still have");
    }
    return {};
  }

  Store& store_;
  const Request& request_;
  const Selector& selector_;
  const Kinds& kinds_;
  const RowsByKey& rows_;
  std::map<std::string, std::optional<Version>> present_;
  std::map<std::string, Needed> needed_;
  std::map<std::pair<std::string, std::string>, KeyUse> key_uses_;  // by folder and key
};

}  // namespace

Result<void> judge(Store& store, const Request& request, const Selector& selector,
                   RowsByKey& rows) {
  Surroundings surroundings(store, request, selector, rows);
  for (auto& [key, row] : rows) {
    if (row.writes()) judge_alone(row, request.verb);
    if (row.writes()) RETURN_IF_ERROR(surroundings.check(row));
  }
  return {};
}

}  // namespace paxledger::kube
