// Takes differences back, with transactions that fail if a key has changed again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/changes/diff.hpp"
#include "kv/commands/command.hpp"

namespace paxledger::recipes {

// Why an undo does not write a key.
enum class LeftAlone : std::uint8_t { lock, topic, lease, other_user };
// Returns a clause such as "it belongs to a lock".
[[nodiscard]] std::string_view to_string(LeftAlone why);

// Invariants:
//  1. No key is in it twice.
//  2. Keys that go come first, the youngest first. Then come the others, by their creation. So an
//     object that refers to another one never exists without it.
//  3. Each step fits into one command.
struct UndoPlan {
  std::vector<kv::Difference> changes;  // each key gets `before`
  std::vector<std::pair<kv::Difference, LeftAlone>> left_alone;
  std::vector<std::size_t> steps;  // where each ends in `changes`

  // `user` must be that of the query that gave the differences.
  [[nodiscard]] static UndoPlan of(std::vector<kv::Difference> differences,
                                   const std::optional<std::string>& user);

  [[nodiscard]] std::size_t begin_of(std::size_t step) const {
    return step == 0 ? 0 : steps[step - 1];
  }
  // Returns the command of a step, which points into `bytes` and into the plan. If a key has
  // changed, a single put ends with compare_failed, and the conditions of a transaction fail.
  [[nodiscard]] kv::Operation command(std::size_t step, std::string& bytes) const;
};

// Returns the revision of the key after its last change, or 0 if that deleted it.
[[nodiscard]] inline Revision revision_after(const kv::Difference& difference) {
  return difference.last.value ? difference.last.revision : Revision(0);
}

}  // namespace paxledger::recipes
