// How many keys follow the last pages that were read. etcd tells that number with every page, and
// counting an old range means going through all its changes since.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/ids.hpp"
#include "core/kv/key_range.hpp"

namespace paxledger::etcd {

// The keys at a revision never change, so nothing here gets stale.
class PageCounts {
 public:
  void add(Revision revision, const kv::KeyRange& rest, std::uint64_t count) {
    constexpr std::size_t kKnownMax = 64;
    if (known_.size() == kKnownMax) known_.pop_back();
    known_.push_front({revision, rest, count});
  }

  [[nodiscard]] std::optional<std::uint64_t> find(Revision revision,
                                                  const kv::KeyRange& range) const {
    for (const Known& known : known_) {
      if (known.revision == revision && known.range == range) return known.count;
    }
    return std::nullopt;
  }

 private:
  struct Known {
    Revision revision;
    kv::KeyRange range;
    std::uint64_t count = 0;
  };
  std::deque<Known> known_;  // the newest first
};

}  // namespace paxledger::etcd
