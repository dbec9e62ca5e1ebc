#include "operations/health/mirror_health.hpp"

#include <fmt/format.h>

#include "operations/health/upkeep_health.hpp"

namespace paxledger::health {
namespace {

using Mirror = client::NodeStatus::Mirror;

// kube-apiserver compacts what is five minutes old, so a minute leaves time to act.
constexpr double kMirrorLagSecondsMax = 60;

std::string lag_text(double seconds) {
  if (seconds < 120) return fmt::format("{:.1f} s", seconds);
  if (seconds < 7200) return fmt::format("{:.0f} min", seconds / 60);
  return fmt::format("{:.0f} h", seconds / 3600);
}

std::string gaps_text(const Mirror& mirror, WallTime now) {
  if (mirror.copying)
    return mirror.gaps.empty() ? "copying all keys" : "copying all keys after a gap";
  if (mirror.gaps.empty()) return "no gap";
  const Mirror::Gap& last = mirror.gaps.back();
  const std::string count =
      mirror.gaps.size() == 1 ? "1 gap" : fmt::format("{} gaps, the last", mirror.gaps.size());
  return fmt::format("{} between the revisions {} and {} ({})", count, last.after, last.until,
                     age_text(last.ended, now));
}

std::string comparison_text(const Mirror& mirror, WallTime now) {
  if (!mirror.comparison) return "never";
  const auto& [time, revision, keys, differences] = *mirror.comparison;
  const std::string result = differences == 0
                                 ? fmt::format("all {} keys equal", keys)
                                 : fmt::format("{} of {} keys DIFFER", differences, keys);
  return fmt::format("{}, {} at revision {}", age_text(time, now), result, revision);
}

}  // namespace

void assess_mirror(const NodeReport& report, WallTime now, Health& health) {
  if (!report.mirror) return;
  const Mirror& mirror = *report.mirror;
  const std::string lag = lag_text(mirror.lag_s);
  const std::string state =
      fmt::format("of {}, revision {}, {}{} behind, {}", mirror.from, report.revision,
                  mirror.problem.empty() ? "" : "NOT following, ", lag, gaps_text(mirror, now));
  auto& lines = health.upkeep.lines;
  lines.insert(lines.begin(), {{"mirror", state}, {"compared", comparison_text(mirror, now)}});

  const auto add = [&](const char* kind, const std::string& text) {
    health.attention.push_back({kind, report.node, text});
  };
  if (mirror.differs)
    add("mirror_differs", "the mirror differs from etcd (`paxledger mirror verify`)");
  if (!mirror.problem.empty()) {
    add("mirror_behind", "the mirror does not follow (" + mirror.problem + ")");
  } else if (mirror.copying) {
    add("mirror_behind", "the mirror serves no present keys until it has copied them all");
  } else if (mirror.lag_s > kMirrorLagSecondsMax) {
    add("mirror_behind", "the mirror is " + lag + " behind etcd");
  }
}

}  // namespace paxledger::health
