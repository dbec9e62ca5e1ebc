// Counts of changes, from which `activity` makes its bursts.
//
//   tally := prefix:str user:str since:u64 until:u64 from:u64 to:u64
//            created:u64 changed:u64 deleted:u64
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "core/kv/changes/diff.hpp"

namespace paxledger::kv {

// Some changes that one user made.
struct Tally {
  std::string prefix;  // All their keys begin with it.
  std::string user;
  Revision since;  // the revision before the first change
  Revision until;  // the revision of the last one
  Timestamp from;
  Timestamp to;
  std::uint64_t created = 0;
  std::uint64_t changed = 0;
  std::uint64_t deleted = 0;

  [[nodiscard]] std::uint64_t count() const { return created + changed + deleted; }
  void add(const Tally& other);
  bool operator==(const Tally&) const = default;
};

[[nodiscard]] inline std::uint64_t second_of(Timestamp time) {
  return time.microseconds() / 1'000'000;
}

// Decides which keys are counted together.
struct Grouping {
  std::size_t prefix_size = 0;  // bytes at the start that all keys have in common
  // The number of folders after those bytes that the keys of a group share. 0 means one folder,
  // but at least the kind and the namespace of a key of Kubernetes.
  std::uint8_t depth = 0;

  // Returns the beginning of the key that names its group.
  [[nodiscard]] std::string_view group_of(std::string_view key) const;
};

// Adds changes up by second, group and user, in bounded memory. They may come in any order.
//
// The caller numbers the seconds from the newest, which is 0. When the sheet is full, it gives up
// its oldest second. If the newest alone fills it, further groups share one tally for each user.
class TallySheet {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{1} << 20;

  struct Change {
    std::string_view key;
    ChangeKind kind = ChangeKind::created;
    Revision revision;
    Timestamp time;
    std::string_view user;
  };

  explicit TallySheet(Grouping grouping, std::size_t bytes_max = kBytesMax)
      : grouping_(grouping), bytes_max_(bytes_max) {}

  void add(std::size_t second, const Change& change);
  // Tells whether the sheet has every change that was added for this second.
  [[nodiscard]] bool keeps(std::size_t second) const { return second < seconds_end_; }
  // Returns the tallies, those of the newest second first.
  [[nodiscard]] std::vector<Tally> finish();

 private:
  struct Row {
    Tally tally;
    std::size_t bytes = 0;
  };
  void make_room(std::size_t second);

  Grouping grouping_;
  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::size_t seconds_end_ = SIZE_MAX;
  // By second, group and user.
  std::map<std::tuple<std::size_t, std::string, std::string>, Row, std::less<>> rows_;
};

void append_tally(std::string& out, const Tally& tally);
// Errors: bad_request.
[[nodiscard]] Result<std::vector<Tally>> decode_tallies(std::string_view bytes);

}  // namespace paxledger::kv
