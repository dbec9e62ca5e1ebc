#include "servers/node/http/mirror_report.hpp"

#include <fmt/format.h>

#include <algorithm>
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

// To prune, a node writes a snapshot, a base, a segment of its log, and the rest of a block file.
MirrorDisk MirrorDisk::of(const config::Configuration& configuration, std::uint64_t capacity_bytes,
                          std::uint64_t data_bytes, std::uint64_t block_bytes) {
  const auto reserve = configuration.mirror ? configuration.mirror->reserve : config::DiskReserve();
  const std::uint64_t reserve_bytes = reserve.on_disk_of(capacity_bytes);
  const std::uint64_t own_bytes =
      2 * data_bytes + configuration.service.log_segment_bytes +
      std::min<std::uint64_t>(block_bytes, configuration.service.block_file_bytes);
  return {reserve_bytes, reserve_bytes + own_bytes};
}

}  // namespace paxledger::node
