#include "undo/kube/bursts/burst.hpp"

#include <algorithm>

namespace paxledger::kube {
namespace {

// Returns whether a name was left out.
template <typename Names>
bool add_first_names(Names& names, const Names& others) {
  names.insert(others.begin(), others.end());
  const bool has_more = names.size() > Burst::kNamesMax;
  while (names.size() > Burst::kNamesMax) names.erase(std::prev(names.end()));
  return has_more;
}

}  // namespace

void Burst::include(const Burst& other) {
  changes.created += other.changes.created;
  changes.changed += other.changes.changed;
  changes.deleted += other.changes.deleted;
  if (add_first_names(objects, other.objects) || other.has_more_objects) has_more_objects = true;
  add_first_names(users, other.users);
  has_namespaced = has_namespaced || other.has_namespaced;
}

void Burst::extend(const Burst& other) {
  include(other);
  changes.until = std::max(changes.until, other.changes.until);
  changes.to = std::max(changes.to, other.changes.to);
  kinds.insert(other.kinds.begin(), other.kinds.end());
  add_first_names(tools, other.tools);
}

std::vector<std::string> Burst::object_names() const {
  std::vector<std::string> names;
  for (const auto& [rank, name] : objects) {
    if (std::ranges::count(names, name) == 0) names.push_back(name);
  }
  return names;
}

}  // namespace paxledger::kube
