// Earlier states, kept for the next pages of scans and proofs.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/engine/state/state_copy.hpp"

namespace paxledger::engine {

// A kept state holds the memory of all that was overwritten since. Trees that are given up go to
// `released`.
//
// Invariants:
//  1. At most kStatesMax states are *under way*: their last request was for a middle page. As many
//     others are kept. So scans that have ended, or read one page, never displace one under way.
//  2. The kept states differ from each other by at most twice the memory of the newest, plus
//     kSpareBytes; and by at most half the limit for the data, plus an eighth of kSpareBytes. Those
//     under way go last, the oldest first. A single one always fits.
class PagedStates {
 public:
  static constexpr std::size_t kStatesMax = 64;
  static constexpr std::uint64_t kSpareBytes = std::uint64_t{64} << 20;
  static constexpr Duration kIdleMax = std::chrono::seconds(10);

  // 0: the data has no limit.
  explicit PagedStates(std::uint64_t data_bytes_max = 0) : data_bytes_max_(data_bytes_max) {}

  // Null if the state is not kept.
  [[nodiscard]] const StateCopy* find(Height height) const;
  [[nodiscard]] const StateCopy* find(Revision revision) const;
  enum class Page : std::uint8_t { first, middle, last };
  // A page of this state was read. Invalidates the results of find(). With `revision`, the tree is
  // that of this revision, was made at the height of `copy`, and is found by the revision alone.
  void keep(const StateCopy& copy, Page page, Instant now, std::vector<kv::Tree>& released,
            std::optional<Revision> revision = std::nullopt);
  void expire(Instant now, std::vector<kv::Tree>& released);

  void hash_into(StateHasher& hasher) const;

 private:
  using Key = std::pair<Height, std::optional<Revision>>;
  struct Kept {
    StateCopy copy;
    Instant used_at;
    bool is_under_way = false;
  };
  [[nodiscard]] bool needs_too_much_memory() const;

  std::uint64_t data_bytes_max_;
  std::map<Key, Kept> states_;
};

}  // namespace paxledger::engine
