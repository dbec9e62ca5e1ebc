// When this front has seen which revisions of the cluster.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"

namespace paxledger::zeromq {

class Timeline {
 public:
  void note(Revision revision, Instant now) {
    if (!first_) first_ = revision;
    if (revision <= newest_) return;
    newest_ = revision;
    if (!samples_.empty() && now - samples_.back().time < kSampleInterval) {
      samples_.back().revision = revision;
      return;
    }
    if (samples_.size() == kSamplesMax) {
      for (std::size_t i = 0; i < kSamplesMax / 2; ++i) samples_[i] = samples_[2 * i + 1];
      samples_.resize(kSamplesMax / 2);
    }
    samples_.push_back({revision, now});
  }

  // Both return nothing if it has seen none.
  [[nodiscard]] std::optional<Revision> first() const { return first_; }
  [[nodiscard]] std::optional<Revision> newest() const {
    return first_ ? std::optional(newest_) : std::nullopt;
  }
  // Returns for about how long it has known of a revision after this place.
  [[nodiscard]] Duration age_after(Revision place, Instant now) const {
    const auto first = std::ranges::upper_bound(samples_, place, {}, &Sample::revision);
    return first == samples_.end() ? Duration::zero() : now - first->time;
  }

 private:
  static constexpr Duration kSampleInterval = std::chrono::milliseconds(100);
  static constexpr std::size_t kSamplesMax = 4096;  // Older samples get coarser.

  struct Sample {
    Revision revision;
    Instant time;
  };

  std::optional<Revision> first_;
  Revision newest_;
  std::vector<Sample> samples_;
};

}  // namespace paxledger::zeromq
