#include "servers/mirror/disk_guard.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "servers/mirror/clock.hpp"

namespace paxledger::mirror {
namespace {

constexpr Duration kMeasureInterval = std::chrono::seconds(1);
constexpr std::int64_t kAllowanceBytesMin = 1 << 20;

}  // namespace

std::int64_t NodeDisk::room_bytes() const {
  return static_cast<std::int64_t>(*status.disk_free_bytes - status.mirror_disk->stop_bytes);
}

DiskGuard::DiskGuard(client::Client& ledger, Observer observer)
    : ledger_(ledger), observer_(std::move(observer)), thread_([this](const std::stop_token& stop) {
        do {
          measure();
        } while (pause(kMeasureInterval, stop));
      }) {}

std::optional<NodeDisk> DiskGuard::find_fullest_disk() const {
  std::vector<std::future<client::Outcome>> answers(ledger_.options().endpoints.size());
  for (std::size_t endpoint = 0; endpoint < answers.size(); ++endpoint) {
    answers[endpoint] = ledger_.admin("status", {}, {kMeasureInterval, endpoint});
  }
  std::optional<NodeDisk> fullest;
  for (std::size_t endpoint = 0; endpoint < answers.size(); ++endpoint) {
    NodeDisk disk{endpoint, client::NodeStatus::parse(answers[endpoint].get().value.view())};
    if (!disk.status.mirror_disk || !disk.status.disk_free_bytes) continue;
    if (!fullest || disk.room_bytes() < fullest->room_bytes()) fullest = std::move(disk);
  }
  return fullest;
}

void DiskGuard::measure() {
  const std::optional<NodeDisk> found = find_fullest_disk();
  std::unique_lock lock(mutex_);
  // While no node answers, the last answer counts.
  if (found) fullest_ = found;
  allowance_bytes_ =
      fullest_ ? std::max(fullest_->room_bytes() / 4, kAllowanceBytesMin) : INT64_MAX;
  const std::uint64_t awaited_bytes = awaited_bytes_;
  lock.unlock();
  measured_.notify_all();
  if (found) observer_(*found, awaited_bytes);
}

Error DiskGuard::refuse(std::uint64_t bytes) {
  const client::NodeStatus::DiskLimit& disk = *fullest_->status.mirror_disk;
  awaited_bytes_ = std::max({awaited_bytes_, bytes, disk.margin_bytes() / 4});
  return {ErrorCode::disk_full,
          fmt::format("the disk of node {} has no room for another {} MiB beside the reserve of {} "
                      "MiB that the mirror leaves to etcd. Free some space, or lower "
                      "mirror.reserve in cluster.yaml and restart. "
                      "All the history that `paxledger prune` could remove takes {} MiB",
                      fullest_->status.node, awaited_bytes_ >> 20, disk.reserve_bytes >> 20,
                      fullest_->status.history_bytes >> 20)};
}

Result<void> DiskGuard::check_room(std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  measured_.wait(lock, [this] { return allowance_bytes_.has_value(); });
  const auto needed = static_cast<std::int64_t>(std::max(bytes, awaited_bytes_));
  if (fullest_ && fullest_->room_bytes() <= needed) return refuse(bytes);
  awaited_bytes_ = 0;
  return {};
}

void DiskGuard::stop_waiting() {
  const std::scoped_lock lock(mutex_);
  awaited_bytes_ = 0;
}

Result<void> DiskGuard::admit(std::uint64_t bytes) {
  std::unique_lock lock(mutex_);
  measured_.wait(lock, [this] { return allowance_bytes_ > 0; });
  if (fullest_ && fullest_->room_bytes() <= 0) return refuse(0);
  *allowance_bytes_ -= static_cast<std::int64_t>(bytes);
  return {};
}

}  // namespace paxledger::mirror
