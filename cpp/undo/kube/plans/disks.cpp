#include "undo/kube/plans/disks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/try.hpp"
#include "undo/kube/objects/rules.hpp"
#include "undo/kube/plans/volumes.hpp"

namespace paxledger::kube {
namespace {

constexpr int kKeepAttemptsMax = 10;

// A volume that may erase its data, and its claim.
struct Binding {
  std::string volume_key;
  StoredObject volume;
  std::string claim_key;
  std::string claim_uid;
  bool is_terminating = false;
};

struct Volumes {
  std::vector<Binding> erasing;
  std::set<std::string> encrypted;
};

Result<Volumes> read_volumes(Store& store, const Kinds& kinds) {
  Volumes volumes;
  const auto range = kv::KeyRange::of_prefix(kinds.key_of(kVolumes, "", ""));
  RETURN_IF_ERROR(store.scan(range, {}, [&](const kv::ScanItem& item) {
    const std::string key(item.key.view());
    if (!kinds.name_of(key)) return true;
    if (is_encrypted(item.value.view())) volumes.encrypted.insert(key);
    const Object volume(item.value.view());
    if (!erases_its_data(volume)) return true;
    const std::string claim = claim_key_of(kinds, volume);
    if (claim.empty()) return true;
    volumes.erasing.push_back({key,
                               {item.value, item.revision},
                               claim,
                               volume.spec().part("claimRef").text("uid"),
                               volume.is_terminating()});
    return true;
  }));
  return volumes;
}

// The claim of an ephemeral volume is named after its Pod, and is meant to go with it.
bool is_ephemeral(const ObjectName& name, const Object& claim) {
  return std::ranges::any_of(claim.owners(), [&name](const Owner& owner) {
    return owner.kind == "Pod" && name.name.starts_with(owner.name + "-");
  });
}

class DiskSearch {
 public:
  DiskSearch(Store& store, const Request& request, const Selector& selector, Revision since)
      : store_(store),
        request_(request),
        selector_(selector),
        kinds_(selector.kinds()),
        since_(since),
        lookup_(store, kinds_) {}

  Result<std::vector<Disk>> run(Volumes volumes) {
    std::vector<Binding> bindings = std::move(volumes.erasing);
    if (!volumes.encrypted.empty()) RETURN_IF_ERROR(add_encrypted(volumes.encrypted, bindings));
    const std::string place = kinds_.key_of(kClaims, selector_.only_namespace(), "");
    std::erase_if(bindings,
                  [&](const Binding& each) { return !each.claim_key.starts_with(place); });
    std::vector<std::string> claims;
    claims.reserve(bindings.size());
    for (const Binding& binding : bindings) claims.push_back(binding.claim_key);
    RETURN_IF_ERROR(lookup_.read_ahead(std::move(claims)));

    std::vector<Disk> disks;
    for (const Binding& binding : bindings) {
      ASSIGN_OR_RETURN(disk, examine(binding));
      if (disk &&
          (disk->is_selected || disk->claim.namespace_name == request_.selection.namespace_name))
        disks.push_back(std::move(*disk));
    }
    return disks;
  }

 private:
  // An encrypted volume hides its claim, so these bindings come from the claims.
  Result<void> add_encrypted(const std::set<std::string>& volumes, std::vector<Binding>& bindings) {
    const auto range =
        kv::KeyRange::of_prefix(kinds_.key_of(kClaims, selector_.only_namespace(), ""));
    std::map<std::string, SharedBytes> claims;
    RETURN_IF_ERROR(store_.scan(range, {}, [&](const kv::ScanItem& item) {
      claims.emplace(item.key.view(), item.value);
      return true;
    }));
    ASSIGN_OR_RETURN(now, store_.revision_at({}));
    const auto read = store_.diff(range, since_, now, [&](const kv::Difference& each) {
      if (each.before) claims.emplace(each.last.key.view(), each.before->value);
    });
    if (!read && read.error().code != ErrorCode::pruned) return read.error();
    for (const auto& [key, value] : claims) {
      if (!kinds_.name_of(key)) continue;
      const Object claim(value.view());
      const std::string volume = kinds_.key_of(kVolumes, "", claim.spec().text("volumeName"));
      if (volumes.contains(volume)) bindings.push_back({volume, {}, key, claim.uid()});
      if (is_encrypted(value.view())) bindings.push_back({"", {}, key});
    }
    return {};
  }

  Result<std::optional<StoredObject>> find_lost_claim(const Binding& binding) {
    const std::optional<StoredObject> none;
    if (request_.has_history) {
      ASSIGN_OR_RETURN(deletion, store_.find_deletion(binding.claim_key, since_));
      return deletion ? std::optional(deletion->last) : none;
    }
    const auto saved = request_.backup->find(binding.claim_key);
    if (saved == request_.backup->end()) return none;
    if (Object(saved->second.view()).uid() != binding.claim_uid) return none;
    return std::optional(StoredObject{saved->second});
  }

  Result<std::optional<Disk>> examine(const Binding& binding) {
    const std::optional<Disk> safe;
    const bool is_chosen = !binding.volume_key.empty() && !selector_.release() &&
                           selector_.select(binding.volume_key).has_value();
    ASSIGN_OR_RETURN(is_doomed, lookup_.is_doomed(binding.claim_key, binding.claim_uid));
    if (!is_doomed && !(is_chosen && binding.is_terminating)) return safe;

    Disk disk{binding.volume_key, kinds_.name_of(binding.volume_key).value_or(ObjectName()),
              *kinds_.name_of(binding.claim_key),
              reclaim_policy_of(Object(binding.volume.value.view())), binding.volume};
    ASSIGN_OR_RETURN(claim, lookup_.present(binding.claim_key));
    const std::string uid = claim ? Object(claim->value.view()).uid() : "";
    disk.has_lost_claim =
        !claim || (!uid.empty() && !binding.claim_uid.empty() && uid != binding.claim_uid);
    if (disk.has_lost_claim) {
      ASSIGN_OR_RETURN(lost, find_lost_claim(binding));
      if (!lost || disk.key.empty()) return safe;
      claim = lost;
    }
    if (is_ephemeral(disk.claim, Object(claim->value.view()))) return safe;
    ASSIGN_OR_RETURN(is_wanted, is_selected(binding.claim_key, *claim, 0));
    disk.is_selected = (is_wanted || is_chosen) && !selector_.excludes(disk.claim) &&
                       !selector_.excludes(disk.volume);
    return std::optional(std::move(disk));
  }

  // Tells whether the selection has the object, or one that would bring it back as a dependent.
  Result<bool> is_selected(const std::string& key, const StoredObject& version, int depth) {
    const ObjectName name = *kinds_.name_of(key);
    if (selector_.select(key) && selector_.accepts(name, version.value.view())) return true;
    if (depth == kOwnerDepthMax || !visited_.insert(key).second) return selected_.contains(key);
    std::vector<std::string> parents;
    if (!name.namespace_name.empty())
      parents.push_back(kinds_.key_of(kNamespaces, "", name.namespace_name));
    if (name.kind.is_custom) parents.push_back(kinds_.definition_of(name.kind));
    for (const Owner& owner : Object(version.value.view()).owners())
      parents.push_back(kinds_.key_of(owner, name.namespace_name));
    for (const std::string& parent : parents) {
      if (parent.empty()) continue;
      ASSIGN_OR_RETURN(last, lookup_.last(parent));
      if (!last) continue;
      ASSIGN_OR_RETURN(is_parent_selected, is_selected(parent, *last, depth + 1));
      if (is_parent_selected) selected_.insert(key);
    }
    return selected_.contains(key);
  }

  Store& store_;
  const Request& request_;
  const Selector& selector_;
  const Kinds& kinds_;
  Revision since_;
  Lookup lookup_;
  std::set<std::string> visited_;
  std::set<std::string> selected_;
};

// A moment that is pruned must not keep the disks from being saved.
Result<Revision> start_of_danger(Store& store, const Request& request) {
  constexpr std::uint64_t kHourMicroseconds = 3'600'000'000;
  const std::uint64_t now = store.now().microseconds();
  const kv::Moment hour_ago{{}, Timestamp(now - std::min(now, kHourMicroseconds))};
  Result<Revision> since = store.revision_at(request.since.value_or(hour_ago));
  if (!since && since.error().code == ErrorCode::pruned) return Revision(0);
  return since;
}

// Each volume gets a revision of its own, or its provisioner might miss Retain (steps.hpp).
Result<void> keep_disk(Store& store, Disk& disk) {
  std::optional<StoredObject> present = disk.version;
  for (int attempt = 0; attempt < kKeepAttemptsMax; ++attempt) {
    if (!present || !is_same_object(present->value.view(), disk.version.value.view())) break;
    const Object volume(present->value.view());
    if (!erases_its_data(volume)) {
      disk.kept = present->revision;
      break;
    }
    if (volume.status().text("phase") == "Released") disk.has_lost_claim = true;
    const Commit commit = store.commit({{disk.key, present->revision, retained(volume)}});
    if (commit.error) return *commit.error;
    if (commit.revision) {
      disk.kept = *commit.revision;
      break;
    }
    ASSIGN_OR_RETURN(changed, store.get(disk.key));
    present = std::move(changed);
  }
  return {};
}

// Without a history, the old policies are those of the backup.
Commands commands_to_set_as_in_backup(const Request& request, const std::vector<Disk>& disks) {
  Commands commands;
  for (const Disk& disk : disks) {
    if (!disk.is_kept() || !request.backup->contains(disk.key)) continue;
    const Commands own = command_of(request_for(request, Request::Verb::undo, disk.volume));
    commands.insert(commands.end(), own.begin(), own.end());
  }
  return commands;
}

}  // namespace

std::string Disk::text() const {
  return fmt::format("{} ({}/{})", key.empty() ? "a volume" : volume.text(), claim.namespace_name,
                     claim.name);
}

Commands Disk::command_to_keep() const {
  return key.empty() ? command_to_retain_volume_of(claim) : command_to_retain(volume.name);
}

Result<std::vector<Disk>> find_disks_in_danger(Store& store, const Request& request) {
  const std::vector<Disk> none;
  if (!request.takes_deleted) return none;
  ASSIGN_OR_RETURN(volumes, read_volumes(store, Kinds(request.selection.prefix)));
  if (volumes.erasing.empty() && volumes.encrypted.empty()) return none;
  ASSIGN_OR_RETURN(since, start_of_danger(store, request));
  ASSIGN_OR_RETURN(kinds, read_kinds(store, request.selection.prefix, since));
  if (request.backup) add_kinds_of(*request.backup, kinds);
  const Result<Selector> selector = Selector::of(request.selection, std::move(kinds));
  if (!selector) return none;
  return DiskSearch(store, request, *selector, since).run(std::move(volumes));
}

Note note_on_keeping(const Disk& disk) {
  const char* problem = "is NOT safe";
  if (!disk.is_selected) problem = "is not selected, but the running deletion will erase it";
  if (disk.policy.empty())
    problem =
        "is encrypted, and the running deletion erases it unless its reclaim policy is Retain";
  return {.text = fmt::format("{} {}. This keeps it:", disk.text(), problem),
          .commands = disk.command_to_keep()};
}

Result<void> keep_disks(Store& store, std::vector<Disk>& disks) {
  for (Disk& disk : disks) {
    if (disk.can_be_kept()) RETURN_IF_ERROR(keep_disk(store, disk));
  }
  return {};
}

Commands command_to_set_back(const Request& request, const std::vector<Disk>& disks) {
  if (!request.has_history) return commands_to_set_as_in_backup(request, disks);
  Request undo{.verb = Request::Verb::undo,
               .selection = {.prefix = request.selection.prefix},
               .connection_words = request.connection_words};
  for (const Disk& disk : disks) {
    if (!disk.is_kept()) continue;
    undo.selection.objects.push_back("pv/" + disk.volume.name);
    const Revision before(disk.kept.value() - 1);
    if (!undo.since || before < *undo.since->revision) undo.since = kv::Moment{before, {}};
  }
  return undo.since ? command_of(undo) : Commands();
}

}  // namespace paxledger::kube
