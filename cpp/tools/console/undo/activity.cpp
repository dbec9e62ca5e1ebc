// The nodes count the changes of each second (client/history/activity.hpp). This file adds those
// tallies up to the bars of the chart, and keeps the largest bursts.
//
// The bursts are those of the table of `paxledger activity` (undo/kube/bursts/burst_activity.hpp).
#include "tools/console/undo/activity.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "base/os/wall_clock.hpp"
#include "base/try.hpp"
#include "client/history/known_period.hpp"
#include "client/history/read_mirror.hpp"
#include "undo/bursts.hpp"

namespace paxledger::console {
namespace {

constexpr std::uint64_t kBarsMax = 150;
constexpr std::size_t kBurstsShown = 200;
constexpr std::size_t kNameBytesShown = 400;
constexpr std::uint64_t kSpanMsMax = std::uint64_t{366} * 24 * 3600 * 1000;
constexpr std::uint64_t kTimeMsMax = std::uint64_t{1} << 48;
constexpr auto kActivityTimeMax = std::chrono::seconds(10);
constexpr auto kObjectReadTimeMax = std::chrono::seconds(4);  // a part of that time
// Among many bursts, a deletion counts as much as this many writes.
constexpr std::uint64_t kDeletionWeight = 100;

std::uint64_t milliseconds_of(Timestamp time) {
  return time.microseconds() / 1000;
}

std::uint64_t wall_ms() {
  return os::wall_now().microseconds() / 1000;
}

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

Json object_burst_json(const kube::Burst& burst, Duration gap) {
  Json json = burst_json(burst.changes);
  json["kubernetes"] = burst.deletes ? "undelete" : "undo";
  json["namespace"] = to_hex(burst.namespace_name);
  const std::string kinds = fmt::to_string(fmt::join(burst.kinds, ","));
  json["kind"] = to_hex(burst.namespace_name.empty() ? kinds : "");
  json["reaches_outside"] = !burst.namespace_name.empty() && !kinds.empty();
  json["objects"] = Json::array();
  for (const std::string& name : burst.object_names())
    json["objects"].push_back(printable(name, kNameBytesShown));
  json["more_objects"] = burst.has_more_objects;
  json["tools"] = Json::array();
  for (const std::string& tool : burst.tools) json["tools"].push_back(printable(tool));
  if (!burst.release.empty()) json["release"] = to_hex(burst.release);
  json["routine"] = burst.is_routine;
  const auto gap_ms = static_cast<std::uint64_t>(gap / std::chrono::milliseconds(1));
  const bool is_recent = milliseconds_of(burst.changes.to) + gap_ms > wall_ms();
  json["may_continue"] = burst.deletes && !burst.is_routine && (burst.is_unfinished || is_recent);
  return json;
}

class ActivityReport {
 public:
  // Bars begin at multiples of their width, so they keep their height as time passes.
  ActivityReport(client::Client& db, std::uint64_t span_ms, std::uint64_t to_ms)
      : db_(db),
        step_ms_(1000 * ((span_ms - 1) / (1000 * kBarsMax) + 1)),
        written_(span_ms / step_ms_),
        deleted_(written_.size()),
        to_ms_((to_ms + step_ms_ - 1) / step_ms_ * step_ms_),
        from_ms_(to_ms_ - written_.size() * step_ms_) {}

  Result<Json> read(const std::string& prefix, const std::string& namespace_name, bool ends_now) {
    client::ActivityQuery query{.prefix = prefix, .since = just_before(from_ms_)};
    if (!ends_now) query.until = just_before(to_ms_);
    ASSIGN_OR_RETURN(mirror, client::read_mirror(db_));
    auto outages = client::find_outages(db_, mirror, query.since, query.until);
    if (!outages && outages.error().code != ErrorCode::unauthorized) return outages.error();
    if (outages) outages_ = std::move(*outages);
    const kube::BurstQuery objects{.namespace_name = namespace_name,
                                   .read_time_max = kObjectReadTimeMax};
    const auto deadline = std::chrono::steady_clock::now() + kActivityTimeMax;
    bool is_late = false;
    kube::BurstVisitor visit;
    visit.tally = [this](const kv::Tally& tally) { add_to_bar(tally); };
    visit.keys = [this](const kv::Tally& burst) { keep(burst, false, burst_json(burst)); };
    visit.objects = [&](const kube::Burst& burst) {
      keep(burst.changes, burst.is_routine, object_burst_json(burst, objects.gap));
    };
    visit.progress = [&](const client::ActivityProgress& progress) {
      is_late = progress.reached > progress.since && std::chrono::steady_clock::now() > deadline;
      return !is_late;
    };
    ASSIGN_OR_RETURN(end, undo::read_bursts(db_, {query, objects}, outages_, visit));

    Json json{{"from", from_ms_},
              {"to", to_ms_},
              {"step_ms", step_ms_},
              {"read_from", from_ms_},
              {"written", written_},
              {"deleted", deleted_},
              {"burst_count", burst_count_},
              {"has_kubernetes", end.has_kubernetes},
              {"bursts", Json::array()}};
    for (auto& [weight, burst] : bursts_) json["bursts"].push_back(std::move(burst));
    if (end.is_cut || is_late) {
      json["stopped_by"] = end.is_cut ? "pruned" : "limit";
      json["read_from"] = end.oldest ? milliseconds_of(*end.oldest) : to_ms_;
    }
    if (end.only_counted_to) json["only_counted_to"] = milliseconds_of(*end.only_counted_to);
    if (!mirror.gaps.all.empty()) add_mirror(mirror, json);
    return json;
  }

 private:
  // Adds the times that the mirror has not seen.
  void add_mirror(const kv::MirrorState& mirror, Json& json) const {
    json["mirror"] = mirror.mark.has_value();
    json["warnings"] = client::lag_warnings(mirror);
    json["gaps"] = Json::array();
    for (const kv::Gap& gap : mirror.gaps.all) {
      const std::uint64_t began = milliseconds_of(gap.began);
      const std::uint64_t ended = std::min(milliseconds_of(gap.ended), to_ms_);
      if (ended < from_ms_ || began >= to_ms_) continue;
      if (!gap.is_first_copy()) {
        json["gaps"].push_back({{"from", began}, {"to", ended}});
      } else if (!json.contains("stopped_by")) {
        json["stopped_by"] = "first_copy";
        json["read_from"] = ended;
      }
    }
  }

  static kv::Moment just_before(std::uint64_t time_ms) {
    return {.time = Timestamp(time_ms * 1000 - 1)};
  }

  // The leader's clock may be ahead of this machine's.
  void add_to_bar(const kv::Tally& tally) {
    const std::uint64_t time_ms = std::clamp(milliseconds_of(tally.from), from_ms_, to_ms_ - 1);
    const std::size_t bar = (time_ms - from_ms_) / step_ms_;
    written_[bar] += tally.created + tally.changed;
    deleted_[bar] += tally.deleted;
  }

  // Routine bursts are the first to go, however large they are.
  void keep(const kv::Tally& burst, bool is_routine, Json json) {
    ++burst_count_;
    if (outages_.has(burst.until)) json["times_unknown"] = true;
    const std::uint64_t weight = burst.created + burst.changed + kDeletionWeight * burst.deleted;
    bursts_.emplace(std::pair(is_routine ? 0 : weight, burst.since), std::move(json));
    if (bursts_.size() > kBurstsShown) bursts_.erase(bursts_.begin());
  }

  client::Client& db_;
  const std::uint64_t step_ms_;
  std::vector<std::uint64_t> written_;  // by bar
  std::vector<std::uint64_t> deleted_;
  const std::uint64_t to_ms_;
  const std::uint64_t from_ms_;
  std::multimap<std::pair<std::uint64_t, Revision>, Json> bursts_;  // by weight, then by age
  std::uint64_t burst_count_ = 0;
  client::Outages outages_;
};

}  // namespace

Result<Json> activity_json(client::Client& db, const std::string& prefix,
                           const std::string& namespace_name, const ActivityPeriod& period) {
  const std::uint64_t to_ms = period.to_ms.value_or(wall_ms());
  if (period.span_ms < 1000 || period.span_ms > kSpanMsMax) {
    return Error{ErrorCode::bad_request, "invalid span_ms: must be between a second and a year"};
  }
  if (to_ms <= period.span_ms || to_ms > kTimeMsMax) {
    return Error{ErrorCode::bad_request, "invalid to: must be a time in milliseconds since 1970"};
  }
  return ActivityReport(db, period.span_ms, to_ms).read(prefix, namespace_name, !period.to_ms);
}

}  // namespace paxledger::console
