#include "operations/health/disk_health.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

namespace paxledger::health {

std::optional<std::string> disk_warning(const NodeReport& report) {
  constexpr std::uint64_t kWarningDays = 7;
  if (!report.disk_free_bytes) return std::nullopt;
  const bool is_mirror = report.mirror_disk.has_value();
  if (!is_mirror && (report.has_full_disk() || report.disk_at_reserve)) return std::nullopt;

  const auto limit =
      report.mirror_disk.value_or(report.disk_reserve.value_or(NodeReport::DiskLimit()));
  const std::uint64_t room = std::max(*report.disk_free_bytes, limit.stop_bytes) - limit.stop_bytes;
  const std::uint64_t growth = report.growth_bytes_per_day;
  const std::uint64_t days = growth > 0 ? room / growth : UINT64_MAX;
  if (room >= limit.margin_bytes() && days >= kWarningDays) return std::nullopt;

  std::string text = fmt::format("{} MiB until ", room >> 20);
  if (limit.reserve_bytes == 0) {
    text += "the disk is full";
  } else {
    text += fmt::format("{} reserve of {} MiB",
                        is_mirror ? "the mirror stops at its" : "writes stop at the disk's",
                        limit.reserve_bytes >> 20);
  }
  if (days < kWarningDays) {
    text += days == 0 ? ", within a day" : fmt::format(", within {} days", days + 1);
  }
  return text + ", free some space or see `paxledger prune`";
}

std::string describe_disk_at_reserve(const NodeReport& report) {
  std::string text = "disk at its reserve";
  if (report.disk_reserve && report.disk_free_bytes) {
    text += fmt::format(" of {} MiB ({} MiB are free, and writes need {} MiB)",
                        report.disk_reserve->reserve_bytes >> 20, *report.disk_free_bytes >> 20,
                        (report.disk_reserve->stop_bytes >> 20) + 1);
  }
  return text + ", free some space or see `paxledger prune`";
}

}  // namespace paxledger::health
