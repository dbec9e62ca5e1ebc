// Turns changes of Kubernetes' objects into the steps of which bursts are made.
//
// A step has the changes of one second that are alike: they did the same to objects with similar
// names. It keeps what burst_join.hpp needs to know of their values, and not the values.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "undo/kube/bursts/burst.hpp"
#include "undo/kube/objects/kinds.hpp"
#include "undo/kube/objects/store.hpp"

namespace paxledger::kube {

struct BurstStep {
  // What happened to the record that Helm keeps of each revision of a release.
  enum class Record : std::uint8_t {
    none,
    created,     // for an operation that is pending
    pending,     // changed, and says that an operation is under way
    settled,     // changed, and says that no operation is under way
    unreadable,  // changed, but its status cannot be read
    deleted,
  };

  // Names at least one object. `deletes` also holds for a write that sets a deletionTimestamp.
  Burst part;
  // The key without the numbered or generated end of its name. Steady writers repeat it.
  std::string series;
  std::string home;  // the namespace that the object is in, or that it serves
  // Deleting one of these keys or UIDs deletes the object.
  std::vector<std::string> parents;
  // The key and the UID, for an object outside namespaces. Such a step has only one change.
  std::vector<std::string> identities;
  std::string release;  // of the object, even if Helm did not make the change
  std::string record_key;
  Record record = Record::none;
  bool is_encrypted = false;
  bool is_reply = false;  // A controller did this, probably in reply to another change.
};

// Returns the name of an object of the tally. Its last part may be incomplete, or made up.
[[nodiscard]] std::optional<ObjectName> name_in(const Kinds& kinds, const kv::Tally& tally);

// Tells whether these keys hold Leases, Events or the records of kube-apiserver and its
// controllers.
[[nodiscard]] bool is_bookkeeping(const Kinds& kinds, std::string_view keys);

// Tells whether controllers write nearly all objects of a kind. They are many, and are not read.
[[nodiscard]] bool is_made_by_controllers(const Kind& kind);

// Returns the steps of a tally without reading a value.
[[nodiscard]] std::vector<BurstStep> counted_steps(const Kinds& kinds, const kv::Tally& tally);

// Reads the changes of `users` among the keys and revisions of `span`. Returns nothing if that
// would take too much memory, or last beyond the deadline. Errors: those of the store.
[[nodiscard]] Result<std::optional<std::vector<BurstStep>>> read_steps(
    Store& store, const Kinds& kinds, const kv::Tally& span, const std::set<std::string>& users,
    Timestamp deadline);

}  // namespace paxledger::kube
