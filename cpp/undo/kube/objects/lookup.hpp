// Looks up the objects around a plan, such as owners and namespaces, and remembers each answer.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "undo/kube/objects/helm.hpp"

namespace paxledger::kube {

// The most steps of a walk from an object to its owners, in case they form a cycle.
inline constexpr int kOwnerDepthMax = 16;

class Lookup {
 public:
  Lookup(Store& store, const Kinds& kinds) : store_(store), kinds_(kinds) {}

  // Reads many present versions in one request.
  Result<void> read_ahead(std::vector<std::string> keys);
  Result<std::optional<StoredObject>> present(const std::string& key);
  // Returns the present version, or else the one that the last deletion has removed.
  Result<std::optional<StoredObject>> last(const std::string& key);

  // Tells whether the object is gone, or a deletion that has begun will reach it: that of its
  // namespace, its definition, all its owners, or its release. With a `uid`, an object that has
  // another one counts as gone.
  Result<bool> is_doomed(const std::string& key, const std::string& uid = {});

 private:
  Result<bool> find_doom(const std::string& key, const Object& object);
  Result<bool> has_only_doomed_owners(const ObjectName& name, const Object& object);
  Result<bool> is_being_uninstalled(const Release& release);

  Store& store_;
  const Kinds& kinds_;
  std::map<std::string, std::optional<StoredObject>> present_;
  std::map<std::string, std::optional<StoredObject>> deleted_;
  std::map<std::string, bool> doomed_;
  std::map<Release, bool> uninstalling_;
  int depth_ = 0;
};

}  // namespace paxledger::kube
