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
// E.g. "it belongs to a lock".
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

  // `user`: as in the query that gave the differences.
  [[nodiscard]] static UndoPlan of(std::vector<kv::Difference> differences,
                                   const std::optional<std::string>& user);

  [[nodiscard]] std::size_t begin_of(std::size_t step) const {
    return step == 0 ? 0 : steps[step - 1];
  }
  // It refers to `bytes` and to the plan. Either it ends with compare_failed, or it is a
  // transaction whose conditions fail, if a key is not as the plan shows it.
  [[nodiscard]] kv::Operation command(std::size_t step, std::string& bytes) const;
};

// The revision that the key has after its last change; 0 if it is absent.
[[nodiscard]] inline Revision revision_after(const kv::Difference& difference) {
  return difference.last.value ? difference.last.revision : Revision(0);
}

}  // namespace paxledger::recipes
