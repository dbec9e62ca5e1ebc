// What a node remembers about the repairs that read its directory again (node_repair.cpp).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "servers/node/http/report.hpp"

namespace paxledger::node {

struct RepairRequest {
  enum class Kind : std::uint8_t {
    blocks,    // The blocks have diverged, and peers send the right ones.
    state,     // The state is built again from the blocks; `first` applies to snapshots only.
    install,   // A peer's snapshot is complete.
    outdated,  // The directory was put back to an older state.
  };

  std::optional<Height> first;  // Files from this height on go into the quarantine.
  std::string reason;
  Kind kind = Kind::blocks;
  bool starts_over = false;  // The node returns as a new incarnation, with an empty log.
};

// A node learns that its chain differs at some height, but not where the chains part. The first
// repair drops only that block. If that was not enough, the next goes back 16 blocks, and each
// further one 16 times as far.
class DivergenceSearch {
 public:
  // Returns the first block to quarantine, and counts an attempt.
  [[nodiscard]] Height next_attempt(Height differs_at, Instant now) {
    if (!last_repair_ || now - *last_repair_ > kSameDivergence) attempts_ = 0;
    std::uint64_t back = 0;
    if (attempts_ > 0) back = std::uint64_t{1} << std::min<std::uint64_t>(4 * attempts_, 62);
    ++attempts_;
    return Height(differs_at.value() > back ? differs_at.value() - back : 1);
  }

  void note_repair(Instant now) { last_repair_ = now; }

 private:
  // A divergence within this time after a repair shows that the repair was not enough.
  static constexpr Duration kSameDivergence = std::chrono::seconds(60);

  std::uint64_t attempts_ = 0;
  std::optional<Instant> last_repair_;
};

struct Repairs {
  std::optional<RepairRequest> wanted;  // a repair that begins at the end of the poll
  DivergenceSearch divergence;
  LostWrites lost_writes;

  // The last reading of the directory found these two.
  std::string damage;
  Height first_missing;
};

}  // namespace paxledger::node
