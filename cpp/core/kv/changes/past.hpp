// Questions about the past of keys, and their answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/kv/key_range.hpp"

namespace paxledger::kv {

// A put or a delete that took effect.
struct PastChange {
  SharedBytes key;
  std::optional<SharedBytes> value;  // nothing: the key was deleted
  Revision revision;
  Revision created;  // as in Entry; 0 for a delete
  std::uint64_t version = 0;
  Height height;   // of its block; 0 if that is pruned
  Timestamp time;  // the same
  std::string user;
  LeaseId lease;
  bool expired = false;  // deleted because the time of its lease was up

  bool operator==(const PastChange&) const = default;
};

// The history lists changes by falling revisions, a watch by rising ones; both list those of a
// revision by rising keys. This is a place in such an order. It means the same at every node.
struct PastPlace {
  Revision revision;
  std::string key;  // the first that is wanted of this revision

  bool operator==(const PastPlace&) const = default;
};

struct PastQuery {
  KeyRange range;
  // Where to begin; by default with the newest change.
  std::optional<PastPlace> from;
  std::optional<Timestamp> time;  // instead: at the last block that is not younger
  Revision after;                 // only changes above this one
  std::uint32_t count_max = 1000;
  // Asks what the one key of `range` had at that place: its last change, or none if it was absent.
  bool is_lookup = false;
};

// A page of changes. A page of an old state comes from history::PastView instead.
struct PastPage {
  std::vector<PastChange> changes;
  std::optional<PastPlace> next;  // nothing: the answer is complete
};

}  // namespace paxledger::kv
