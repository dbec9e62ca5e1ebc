// What the replicated state says about the etcd that a cluster mirrors (docs/decisions/0093).
//
// In the tree:  kMirrorKey      →  cluster_id:u64 follower:u64 endpoints
//               kProgressKey    →  time:u64 current_at:u64 etcd_revision:u64 diverged:u8 problem
//               kComparisonKey  →  time:u64 revision:u64 keys:u64 differences:u64
//               kPartPrefix n   →  the changes of part n of a revision that is not whole yet
//
// All times are those of blocks.
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/kv/mirror/gaps.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kMirrorKey = "\xffpaxledger/state/mirror/mark";
inline constexpr std::string_view kProgressKey = "\xffpaxledger/state/mirror/progress";
inline constexpr std::string_view kComparisonKey = "\xffpaxledger/state/mirror/comparison";
inline constexpr std::string_view kPartPrefix = "\xffpaxledger/state/mirror/part/";

// The history names this user for each change that came from etcd, which names no author.
inline constexpr std::string_view kEtcdAuthor = "(etcd)";

// A cluster is a mirror while it has this mark.
struct MirrorMark {
  std::uint64_t cluster_id = 0;  // of etcd
  std::uint64_t follower = 0;    // Only commands with this number may add revisions.
  std::string endpoints;         // comma-separated URLs, only for messages

  [[nodiscard]] static MirrorMark parse(std::string_view value);
  [[nodiscard]] std::string encode() const;
};

// The last report of the process that follows etcd.
struct MirrorProgress {
  static constexpr Duration kInterval = std::chrono::seconds(2);

  Timestamp time;
  Timestamp current_at;  // The mirror has all that etcd had then.
  Revision etcd_revision;
  bool has_diverged = false;  // etcd contradicts the mirror, which has therefore stopped.
  std::string problem;        // empty while the process follows etcd

  [[nodiscard]] static MirrorProgress parse(std::string_view value);
  [[nodiscard]] std::string encode() const;

  // Tells whether the process has missed several reports.
  [[nodiscard]] bool is_silent(Timestamp now) const;
  // Returns how far the mirror is behind. After a problem or a silence, that grows with `now`.
  [[nodiscard]] Duration lag(Timestamp now) const;
};

// The result of the last comparison of all keys.
struct MirrorComparison {
  Timestamp time;
  Revision revision;
  std::uint64_t keys = 0;
  std::uint64_t differences = 0;

  [[nodiscard]] static MirrorComparison parse(std::string_view value);
  [[nodiscard]] std::string encode() const;
};

struct MirrorState {
  // Every user may read these.
  static constexpr std::array kKeys{kMirrorKey, kGapsKey, kProgressKey, kComparisonKey};

  std::optional<MirrorMark> mark;
  Gaps gaps;
  MirrorProgress progress;
  std::optional<MirrorComparison> comparison;

  // `value_of` returns the value of one of kKeys, or an empty one.
  [[nodiscard]] static MirrorState parse(
      const std::function<std::string_view(std::string_view)>& value_of);
  [[nodiscard]] static MirrorState of(const Tree& tree);

  [[nodiscard]] bool is_promoted() const { return !mark && !gaps.all.empty(); }
  // Tells whether the mirror or a comparison has found that etcd contradicts the mirror.
  [[nodiscard]] bool differs() const {
    return progress.has_diverged || (comparison && comparison->differences > 0);
  }
};

}  // namespace paxledger::kv
