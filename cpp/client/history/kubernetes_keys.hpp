// The little that the plain undo knows of Kubernetes, whose garbage collector deletes an object
// that returns before its owner. The module `kube` knows the rest.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/changes/diff.hpp"

namespace paxledger::client {

struct KubernetesMeta {
  std::string kind;
  std::string uid;
  std::vector<std::string> owners;  // their UIDs
  bool is_terminating = false;      // The object has a deletionTimestamp.
  bool is_unreadable = false;       // The value is encrypted or damaged; other fields are empty.
};

// Reads protobuf or JSON. Returns nothing unless the entry looks as kube-apiserver stores one.
[[nodiscard]] std::optional<KubernetesMeta> read_kubernetes_meta(std::string_view key,
                                                                 std::string_view value);

// Tells whether an undo of this change writes or deletes such an object.
[[nodiscard]] bool is_change_of_object(const kv::Difference& change);

// Sorts the changes of an undo: deletions, then namespaces and definitions, then owners before
// their dependents, and last the values that it cannot read. Otherwise the order stays.
// Returns warnings about objects that may not stay.
[[nodiscard]] std::vector<std::string> order_owners_first(std::vector<kv::Difference>& changes);

}  // namespace paxledger::client
