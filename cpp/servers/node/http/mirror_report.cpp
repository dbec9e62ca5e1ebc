#include "servers/node/http/mirror_report.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

namespace paxledger::node {

std::optional<MirrorReport> MirrorReport::of(const kv::Tree& tree, Timestamp now) {
  if (!tree.find(kv::kMirrorKey)) return std::nullopt;
  return MirrorReport{kv::MirrorState::of(tree), now};
}

std::string MirrorReport::problem() const {
  const kv::MirrorProgress& progress = state.progress;
  if (progress.has_diverged || !progress.is_silent(now)) return progress.problem;
  return "its process has not reported since " + to_utc_text(progress.time) +
         "; start it with `paxledger up`, or its service";
}

double MirrorReport::lag_seconds() const {
  return std::chrono::duration<double>(state.progress.lag(now)).count();
}

nlohmann::ordered_json MirrorReport::json() const {
  nlohmann::ordered_json result;
  result["from"] = state.mark->endpoints;
  result["etcd_cluster"] = fmt::format("{:x}", state.mark->cluster_id);
  result["etcd_revision"] = state.progress.etcd_revision.value();
  result["lag_s"] = lag_seconds();
  result["problem"] = problem();
  result["copying"] = state.gaps.has_open();
  result["differs"] = state.differs();
  result["first_revision"] = nullptr;
  result["gaps"] = nlohmann::ordered_json::array();
  for (const kv::Gap& gap : state.gaps.all) {
    if (gap.is_first_copy()) {
      if (!gap.is_open()) result["first_revision"] = gap.until.value();
      continue;
    }
    auto& each = result["gaps"].emplace_back();
    each["after"] = gap.after.value();
    each["began"] = to_utc_text(gap.began);
    if (gap.is_open()) continue;
    each["until"] = gap.until.value();
    each["ended"] = to_utc_text(gap.ended);
  }
  auto& comparison = result["comparison"];
  if (state.comparison) {
    comparison["time"] = to_utc_text(state.comparison->time);
    comparison["revision"] = state.comparison->revision.value();
    comparison["keys"] = state.comparison->keys;
    comparison["differences"] = state.comparison->differences;
  }
  return result;
}

}  // namespace paxledger::node
