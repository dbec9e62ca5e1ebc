#include "undo/kube/objects/lookup.hpp"

#include <algorithm>

#include "base/try.hpp"

namespace paxledger::kube {

Result<void> Lookup::read_ahead(std::vector<std::string> keys) {
  std::erase_if(keys, [this](const std::string& key) { return present_.contains(key); });
  ASSIGN_OR_RETURN(versions, store_.get_many(keys));
  for (std::size_t i = 0; i < keys.size(); ++i) present_[keys[i]] = std::move(versions[i]);
  return {};
}

Result<std::optional<StoredObject>> Lookup::present(const std::string& key) {
  if (!present_.contains(key)) RETURN_IF_ERROR(read_ahead({key}));
  return present_.at(key);
}

Result<std::optional<StoredObject>> Lookup::last(const std::string& key) {
  ASSIGN_OR_RETURN(version, present(key));
  if (version) return version;
  if (!deleted_.contains(key)) {
    ASSIGN_OR_RETURN(deletion, store_.find_deletion(key, {}));
    deleted_[key] = deletion ? std::optional(deletion->last) : std::nullopt;
  }
  return deleted_.at(key);
}

Result<bool> Lookup::is_doomed(const std::string& key, const std::string& uid) {
  ASSIGN_OR_RETURN(version, present(key));
  if (!version) return true;
  if (uid.empty() && doomed_.contains(key)) return doomed_.at(key);
  const Object object(version->value.view());
  if (!uid.empty() && object.is_readable() && object.uid() != uid) return true;
  // Until the answer is known it is "no", which ends a circle of owners.
  if (depth_ < kOwnerDepthMax && doomed_.emplace(key, false).second) {
    ++depth_;
    const Result<bool> doomed = find_doom(key, object);
    --depth_;
    if (!doomed) return doomed.error();
    doomed_[key] = *doomed;
  }
  return doomed_[key];
}

Result<bool> Lookup::find_doom(const std::string& key, const Object& object) {
  if (object.is_terminating()) return true;
  const ObjectName name = *kinds_.name_of(key);
  std::vector<std::string> containers;
  if (!name.namespace_name.empty())
    containers.push_back(kinds_.key_of(kNamespaces, "", name.namespace_name));
  if (name.kind.is_custom) containers.push_back(kinds_.definition_of(name.kind));
  for (const std::string& container : containers) {
    ASSIGN_OR_RETURN(doomed, is_doomed(container));
    if (doomed) return true;
  }
  if (const auto release = release_of(name, present_.at(key)->value.view())) {
    ASSIGN_OR_RETURN(uninstalling, is_being_uninstalled(*release));
    if (uninstalling &&
        object.metadata().text_map("annotations")["helm.sh/resource-policy"] != "keep")
      return true;
  }
  return has_only_doomed_owners(name, object);
}

Result<bool> Lookup::has_only_doomed_owners(const ObjectName& name, const Object& object) {
  const std::vector<Owner> owners = object.owners();
  for (const Owner& owner : owners) {
    const std::string key = kinds_.key_of(owner, name.namespace_name);
    if (key.empty()) return false;
    ASSIGN_OR_RETURN(doomed, is_doomed(key, owner.uid));
    if (!doomed) return false;
    // With --cascade=orphan, the dependents stay.
    const std::optional<StoredObject>& version = present_.at(key);
    if (version && std::ranges::count(Object(version->value.view()).metadata().texts("finalizers"),
                                      "orphan") > 0)
      return false;
  }
  return !owners.empty();
}

Result<bool> Lookup::is_being_uninstalled(const Release& release) {
  if (!uninstalling_.contains(release)) {
    ASSIGN_OR_RETURN(records, read_records(store_, kinds_, release));
    const Record* newest = records.empty() ? nullptr : &records.rbegin()->second;
    uninstalling_[release] =
        newest != nullptr && is_going(newest->key, newest->version.value.view());
  }
  return uninstalling_.at(release);
}

}  // namespace paxledger::kube
