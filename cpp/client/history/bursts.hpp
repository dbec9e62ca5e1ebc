// Joins the tallies of seconds into bursts.
//
// A burst has the changes of one user to one group of keys. It ends at a pause. A writer that never
// pauses would hide its own incident, so a surge is a burst of its own: at least 50 changes in a
// second, and ten times as many as around it. A surge begins and ends within a second, so it also
// gets the quiet second on each side.
//
// A mass deletion begins a burst, so that its undo keeps the writes before it: at least 5 deletions
// in a second, and ten times as many as in the second before. It gets no quiet second.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/history/deletion_start.hpp"
#include "core/kv/changes/tally.hpp"

namespace paxledger::client {

// Invariants:
//  1. Each tally that is added becomes a part of exactly one burst.
//  2. At most kOpenMax bursts are unfinished. If more are needed, all of them end.
class Bursts {
 public:
  static constexpr std::size_t kOpenMax = 10'000;
  using Sink = std::function<void(const kv::Tally&)>;

  // Divides seconds with writes and a mass deletion at the start of that deletion.
  using Divide = std::function<DividedTally(const kv::Tally&)>;

  Bursts(kv::Grouping grouping, Duration gap, Sink sink, Divide divide)
      : grouping_(grouping), gap_(gap), sink_(std::move(sink)), divide_(std::move(divide)) {}

  // Takes the newest second first.
  void add(const kv::Tally& tally);
  // Ends the unfinished bursts.
  void finish();

 private:
  struct Open {
    kv::Tally oldest;  // the burst's oldest second, kept apart since it may belong to a surge
    kv::Tally rest;
    kv::Tally deletion;         // between the two: a mass deletion, while its start is not reached
    std::uint64_t peak = 0;     // the most changes in a second of `rest`
    std::uint64_t seconds = 0;  // how many `rest` has

    void take_oldest();
  };

  [[nodiscard]] bool is_pause(Timestamp earlier, Timestamp later) const;
  void extend(Open& open, const kv::Tally& earlier);
  void follow_deletion(Open& open, const kv::Tally& earlier);
  [[nodiscard]] kv::Tally take_deletion(Open& open) const;
  void close(Open open, std::vector<kv::Tally>& ended) const;
  void end_if(const std::function<bool(const Open&)>& has_ended);
  void report(kv::Tally burst) const;

  kv::Grouping grouping_;
  Duration gap_;
  Sink sink_;
  Divide divide_;
  std::uint64_t second_ = 0;                                  // of the last tally
  std::map<std::pair<std::string, std::string>, Open> open_;  // by user and group
};

}  // namespace paxledger::client
