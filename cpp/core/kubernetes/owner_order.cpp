#include "core/kubernetes/owner_order.hpp"

namespace paxledger::kubernetes {

// Kahn's algorithm: an object joins the order when the last of its owners has.
std::vector<std::size_t> owners_first(const OwnerLists& owners) {
  std::vector<std::vector<std::size_t>> dependents(owners.size());
  std::vector<std::size_t> awaited(owners.size());
  std::vector<std::size_t> order;
  for (std::size_t object = 0; object < owners.size(); ++object) {
    for (const std::size_t owner : owners[object]) dependents[owner].push_back(object);
    awaited[object] = owners[object].size();
    if (awaited[object] == 0) order.push_back(object);
  }
  for (std::size_t next = 0; next < order.size(); ++next) {
    for (const std::size_t dependent : dependents[order[next]]) {
      if (--awaited[dependent] == 0) order.push_back(dependent);
    }
  }
  return order;
}

}  // namespace paxledger::kubernetes
