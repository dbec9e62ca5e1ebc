// Checks an object that would go back against what is around it: its namespace, definition, volume
// and owners, and the key that encrypted it.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "undo/kube/objects/lookup.hpp"
#include "undo/kube/plans/plan.hpp"

namespace paxledger::kube {

// Blocks a row until `subject`, whose version is `terminating`, is gone.
void await_deletion(Row& row, const std::string& subject, const StoredObject& terminating);

class Prerequisites {
 public:
  Prerequisites(Store& store, Lookup& lookup, const Request& request, const Selector& selector,
                const RowsByKey& rows)
      : store_(store),
        lookup_(lookup),
        request_(request),
        selector_(selector),
        kinds_(selector.kinds()),
        rows_(rows) {}

  // Sets the owners and needs of a row that writes, or stops it.
  Result<void> check(Row& row);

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

  Result<std::optional<StoredObject>> present(const std::string& key);
  [[nodiscard]] bool is_idle_since_backup(const std::string& key, const Row& row,
                                          const StoredObject& present) const;
  Result<void> check_clean_up(Row& row, const Object& object);
  Result<void> check_prerequisite(Row& row, const Object& object, const std::string& key);
  void report_absent(Row& row, const ObjectName& needed) const;
  Result<void> check_owners(Row& row, const Object& object);
  Result<KeyUse> use_of(const std::string& folder, const Encryption& encryption);
  Result<void> check_encryption(Row& row);

  Store& store_;
  Lookup& lookup_;
  const Request& request_;
  const Selector& selector_;
  const Kinds& kinds_;
  const RowsByKey& rows_;
  std::map<std::string, Needed> needed_;
  std::map<std::pair<std::string, std::string>, KeyUse> key_uses_;  // by folder and key
};

}  // namespace paxledger::kube
