// The nodes count the changes of each second (client/keys/activity.hpp). This file adds those
// tallies up to the bars of the chart, and keeps the largest bursts.
//
// The bursts of plain keys are those of `paxledger activity`. Kubernetes has one writer and spreads
// a namespace over many prefixes, so its tallies are joined here, by namespace. Its deletions and
// its writes make separate bursts, because `kube undelete` and `kube undo` take them back.
#include "tools/console/undo/activity.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "base/try.hpp"
#include "client/keys/activity.hpp"
#include "core/kubernetes/object.hpp"
#include "tools/console/undo/kubernetes_prefixes.hpp"
#include "tools/kube/store.hpp"

namespace paxledger::console {
namespace {

constexpr std::uint64_t kBarsMax = 150;
constexpr std::uint8_t kDepthOfAllFolders = 16;
constexpr std::size_t kBurstsShown = 200;
constexpr std::uint64_t kSpanMsMax = std::uint64_t{366} * 24 * 3600 * 1000;
constexpr std::uint64_t kTimeMsMax = std::uint64_t{1} << 48;
constexpr auto kActivityTimeMax = std::chrono::seconds(10);
// These pauses end a burst of Kubernetes. A deleted namespace waits for its Pods, by default 30 s.
constexpr std::uint64_t kWriteGapSeconds = 15;
constexpr std::uint64_t kDeletionGapSeconds = 45;
// Among many bursts, a deletion counts as much as this many writes.
constexpr std::uint64_t kDeletionWeight = 100;

std::uint64_t milliseconds_of(Timestamp time) {
  return time.microseconds() / 1000;
}

std::uint64_t wall_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(now / std::chrono::milliseconds(1));
}

// What the changes of a burst of Kubernetes have in common.
struct ObjectGroup {
  std::string prefix;
  std::string space;
  std::string kind;  // only outside namespaces
  bool deletes = false;

  auto operator<=>(const ObjectGroup&) const = default;
};

Json burst_json(const kv::Tally& burst) {
  return {{"prefix", to_hex(burst.prefix)},
          {"user", to_hex(burst.user)},
          {"since", burst.since.value()},
          {"until", burst.until.value()},
          {"from", milliseconds_of(burst.from)},
          {"to", milliseconds_of(burst.to)},
          {"created", burst.created},
          {"changed", burst.changed},
          {"deleted", burst.deleted}};
}

class ActivityReport {
 public:
  // Bars begin at multiples of their width, so they keep their height as time passes.
  ActivityReport(client::Client& db, std::uint64_t span_ms, std::uint64_t to_ms)
      : db_(db),
        prefixes_(db),
        step_ms_(1000 * ((span_ms - 1) / (1000 * kBarsMax) + 1)),
        written_(span_ms / step_ms_),
        deleted_(written_.size()),
        to_ms_((to_ms + step_ms_ - 1) / step_ms_ * step_ms_),
        from_ms_(to_ms_ - written_.size() * step_ms_),
        oldest_ms_(to_ms_) {}

  Result<Json> read(const std::string& prefix, bool ends_now, std::uint8_t depth) {
    client::ActivityQuery query{.prefix = prefix, .since = just_before(from_ms_), .depth = depth};
    if (!ends_now) query.until = just_before(to_ms_);
    const auto deadline = std::chrono::steady_clock::now() + kActivityTimeMax;
    std::optional<Error> failure;  // A visitor cannot return an error.
    bool is_late = false;
    const auto on_tally = [&](const kv::Tally& tally) {
      if (failure) return false;
      const Result<bool> is_plain = add(tally);
      if (is_plain) return *is_plain;
      failure = is_plain.error();
      return false;
    };
    const auto on_burst = [this](const kv::Tally& burst) { keep(burst, burst_json(burst)); };
    const auto on_progress = [&](const client::ActivityProgress& progress) {
      is_late = progress.reached > progress.since && std::chrono::steady_clock::now() > deadline;
      return !failure && !is_late && (depth != 0 || !has_other_prefix_);
    };
    ASSIGN_OR_RETURN(end, client::read_activity(db_, query, {on_tally, on_burst, on_progress}));
    if (failure) return *failure;
    close_groups_after(0);

    Json json{{"from", from_ms_},
              {"to", to_ms_},
              {"step_ms", step_ms_},
              {"read_from", from_ms_},
              {"written", written_},
              {"deleted", deleted_},
              {"burst_count", burst_count_},
              {"bursts", Json::array()}};
    for (auto& [weight, burst] : bursts_) json["bursts"].push_back(std::move(burst));
    if (end.is_cut || is_late) {
      json["stopped_by"] = end.is_cut ? "pruned" : "limit";
      json["read_from"] = oldest_ms_;
    }
    return json;
  }

  // Tells whether it met a Kubernetes with an --etcd-prefix. At depth 0 it then stops early.
  [[nodiscard]] bool has_other_prefix() const { return has_other_prefix_; }

 private:
  static kv::Moment just_before(std::uint64_t time_ms) {
    return {.time = Timestamp(time_ms * 1000 - 1)};
  }

  // Returns whether the tally is one of plain keys.
  Result<bool> add(const kv::Tally& tally) {
    if (kv::second_of(tally.from) < oldest_ms_ / 1000) {
      close_groups_after(kv::second_of(tally.to));
    }
    oldest_ms_ = std::min(oldest_ms_, milliseconds_of(tally.from));
    ASSIGN_OR_RETURN(kinds, prefixes_.find(tally.prefix.substr(0, tally.prefix.rfind('/') + 1)));
    if (kinds == nullptr) {
      add_to_bar(tally);
      return true;
    }
    if (kinds->prefix() != kube::kDefaultPrefix) has_other_prefix_ = true;
    if (is_noise(*kinds, tally.prefix)) return false;
    add_to_bar(tally);
    const std::string namespaces = kinds->key_of(kube::kNamespaces, {}, {});
    const std::string definitions = kinds->key_of(kube::kDefinitions, {}, {});
    if (tally.prefix.starts_with(namespaces) || tally.prefix.starts_with(definitions)) {
      RETURN_IF_ERROR(add_each_change(*kinds, tally));
    } else {
      add_objects(*kinds, tally);
    }
    return false;
  }

  // The Namespace objects share one folder, and so one tally. Each belongs to its own burst.
  Result<void> add_each_change(const kube::Kinds& kinds, const kv::Tally& tally) {
    const auto add_change = [&](const kv::PastChange& change) {
      if (change.user != tally.user) return;
      kv::Tally one{.prefix = std::string(change.key.view()),
                    .user = change.user,
                    .since = Revision(change.revision.value() - 1),
                    .until = change.revision,
                    .from = change.time,
                    .to = change.time};
      if (!change.value) {
        one.deleted = 1;
      } else if (change.version == 1) {
        one.created = 1;
      } else {
        one.changed = 1;
      }
      // The deletion of a namespace or a definition begins with the write that marks it.
      ObjectGroup group = group_of(kinds, one);
      group.deletes = !change.value || kubernetes::Object(change.value->view()).is_terminating();
      join(group, one);
    };
    const auto range = kv::KeyRange::of_prefix(tally.prefix);
    return kube::store_of(db_)->each_change(range, tally.since, tally.until, add_change);
  }

  void add_objects(const kube::Kinds& kinds, const kv::Tally& tally) {
    ObjectGroup group = group_of(kinds, tally);
    kv::Tally writes = tally;
    writes.deleted = 0;
    join(group, writes);

    kv::Tally deletions = tally;
    deletions.created = 0;
    deletions.changed = 0;
    group.deletes = true;
    join(group, deletions);
  }

  // The leader's clock may be ahead of this machine's.
  void add_to_bar(const kv::Tally& tally) {
    const std::uint64_t time_ms = std::clamp(milliseconds_of(tally.from), from_ms_, to_ms_ - 1);
    const std::size_t bar = (time_ms - from_ms_) / step_ms_;
    written_[bar] += tally.created + tally.changed;
    deleted_[bar] += tally.deleted;
  }

  static bool is_noise(const kube::Kinds& kinds, std::string_view keys) {
    keys.remove_prefix(kinds.prefix().size());
    const kube::Kind kind{.folder = std::string(keys.substr(0, keys.find('/')))};
    return kind.is_noise() || std::ranges::count(kube::kInternalFolders, kind.folder) > 0;
  }

  // The prefix of a tally may end anywhere in the name of an object, or just before it.
  static ObjectGroup group_of(const kube::Kinds& kinds, const kv::Tally& tally) {
    ObjectGroup group{kinds.prefix()};
    const auto name =
        kinds.name_of(tally.prefix.ends_with('/') ? tally.prefix + "x" : tally.prefix);
    if (!name) return group;
    group.space = name->is(kube::kNamespaces) ? name->name : name->space;
    if (group.space.empty()) group.kind = name->kind.text();
    return group;
  }

  void join(const ObjectGroup& group, const kv::Tally& tally) {
    if (tally.count() == 0) return;
    const auto [open, is_new] = groups_.try_emplace(group, tally);
    if (!is_new) open->second.add(tally);
  }

  // Ends the bursts of Kubernetes that began too long after this second to include it.
  void close_groups_after(std::uint64_t second) {
    std::erase_if(groups_, [&](const auto& open) {
      const auto& [group, burst] = open;
      const std::uint64_t gap = group.deletes ? kDeletionGapSeconds : kWriteGapSeconds;
      if (kv::second_of(burst.from) <= second + gap) return false;
      Json json = burst_json(burst);
      json["prefix"] = to_hex(group.prefix);
      json["kubernetes"] = group.deletes ? "undelete" : "undo";
      json["namespace"] = to_hex(group.space);
      json["kind"] = to_hex(group.kind);
      json["may_continue"] = group.deletes && milliseconds_of(burst.to) + 1000 * gap > wall_ms();
      keep(burst, std::move(json));
      return true;
    });
  }

  void keep(const kv::Tally& burst, Json json) {
    ++burst_count_;
    const std::uint64_t weight = burst.created + burst.changed + kDeletionWeight * burst.deleted;
    bursts_.emplace(std::pair(weight, burst.since), std::move(json));
    if (bursts_.size() > kBurstsShown) bursts_.erase(bursts_.begin());
  }

  client::Client& db_;
  KubernetesPrefixes prefixes_;
  const std::uint64_t step_ms_;
  std::vector<std::uint64_t> written_;  // by bar
  std::vector<std::uint64_t> deleted_;
  const std::uint64_t to_ms_;
  const std::uint64_t from_ms_;
  std::uint64_t oldest_ms_;                  // of the changes that were read
  std::map<ObjectGroup, kv::Tally> groups_;  // the bursts whose beginning is not known yet
  std::multimap<std::pair<std::uint64_t, Revision>, Json> bursts_;  // by weight, then by age
  std::uint64_t burst_count_ = 0;
  bool has_other_prefix_ = false;
};

}  // namespace

Result<Json> activity_json(client::Client& db, const std::string& prefix,
                           const ActivityPeriod& period) {
  const std::uint64_t to_ms = period.to_ms.value_or(wall_ms());
  if (period.span_ms < 1000 || period.span_ms > kSpanMsMax) {
    return Error{ErrorCode::bad_request, "invalid span_ms: must be between a second and a year"};
  }
  if (to_ms <= period.span_ms || to_ms > kTimeMsMax) {
    return Error{ErrorCode::bad_request, "invalid to: must be a time in milliseconds since 1970"};
  }
  ActivityReport report(db, period.span_ms, to_ms);
  ASSIGN_OR_RETURN(json, report.read(prefix, !period.to_ms, 0));
  if (!report.has_other_prefix()) return json;
  // By themselves, the nodes keep namespaces apart only under the usual prefix.
  return ActivityReport(db, period.span_ms, to_ms).read(prefix, !period.to_ms, kDepthOfAllFolders);
}

}  // namespace paxledger::console
