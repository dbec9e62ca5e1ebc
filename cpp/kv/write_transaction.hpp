// The one path on which commands change keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "kv/entry.hpp"
#include "kv/tree.hpp"

namespace paxledger::kv {

// Sessions keep only `code` and `revision`. A command whose result has a value runs again if it is
// repeated.
struct CommandResult {
  ErrorCode code = ErrorCode::ok;
  Revision revision;  // of the key after the command, where it has one
  SharedBytes value;  // of a Read: the value; of an OpenSession: the id

  bool operator==(const CommandResult&) const = default;
};

// What a command did to one key. The views are into the command.
struct Change {
  std::string_view key;
  std::optional<std::string_view> value;  // nothing: the key was removed
  Revision revision;

  bool operator==(const Change&) const = default;
};

// The tree, and what is counted about it.
struct Keyspace {
  Tree tree;
  Revision revision;           // of the last change
  std::uint64_t keys = 0;      // that commands wrote
  std::uint64_t receipts = 0;  // ever written
  // Of the current block.
  Height height;
  Timestamp timestamp;

  // The value and its revision, or not_found.
  [[nodiscard]] CommandResult read(std::string_view key) const;
  // Removes the first key with this prefix.
  void remove_oldest(std::string_view prefix);
};

// Changes take effect at once, so an operation checks its conditions before its first one.
//
// Invariants:
//  1. All changes share one revision, above all earlier ones. Without a change it takes none.
//  2. `changes` has each change, in order.
class WriteTransaction {
 public:
  WriteTransaction(Keyspace& space, std::vector<Change>& changes)
      : space_(&space), changes_(&changes) {
    changes.clear();
  }

  // Valid until the next change.
  [[nodiscard]] std::optional<Entry> find(std::string_view key) const {
    return space_->tree.find(key);
  }
  [[nodiscard]] CommandResult read(std::string_view key) const { return space_->read(key); }

  // Returns the revision.
  Revision put(std::string_view key, std::string_view value);
  // Precondition: the key exists.
  void remove(std::string_view key);
  // Records the last put for a proof (kv/state_keys.hpp).
  void keep_receipt();
  // Later transactions get revisions above this one. Returns the revision of the keyspace.
  Revision skip_to(Revision revision);

 private:
  Revision record(std::string_view key, std::optional<std::string_view> value);

  Keyspace* space_;
  std::vector<Change>* changes_;
};

}  // namespace paxledger::kv
