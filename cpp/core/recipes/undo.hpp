// Takes differences back, with transactions that fail if a key has changed again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/kv/changes/diff.hpp"
#include "core/kv/commands/command.hpp"

namespace paxledger::recipes {

// Why an undo does not write a key.
enum class LeftAlone : std::uint8_t { lock, topic, lease, other_user, changed_later };
// Returns a clause such as "it belongs to a lock".
[[nodiscard]] std::string_view to_string(LeftAlone why);

// Invariants:
//  1. No key is in it twice.
//  2. Keys that go come first. of() puts the youngest of them first, and the others in the order of
//     their creation, since a key mostly refers to older ones.
//  3. Each step fits into one command, and within `limits` unless it has only one key.
struct UndoPlan {
  // Another store, such as etcd, takes less in one step.
  struct Limits {
    std::size_t keys = SIZE_MAX;
    std::size_t bytes = SIZE_MAX;
  };

  std::vector<kv::Difference> changes;  // each key gets `before`
  std::vector<std::pair<kv::Difference, LeftAlone>> left_alone;
  std::vector<std::size_t> steps;  // where each ends in `changes`
  Limits limits;

  // `user` must be that of the query that gave the differences.
  [[nodiscard]] static UndoPlan of(std::vector<kv::Difference> differences,
                                   const std::optional<std::string>& user);

  // Sets `steps` again, after `changes` was shortened or reordered.
  void divide();

  struct Counts {
    std::size_t returning = 0;  // keys that are absent now
    std::size_t changing = 0;
    std::size_t deleting = 0;

    // Returns a text such as "97 keys return, 0 change, 1 is deleted".
    [[nodiscard]] std::string text() const;
  };
  [[nodiscard]] Counts counts() const;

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
