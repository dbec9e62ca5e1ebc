#include "servers/node/storage/reserve_watch.hpp"

#include <algorithm>

namespace paxledger::node {

ReserveWatch::ReserveWatch(const config::Configuration& configuration, std::uint64_t capacity_bytes)
    : service_(configuration.service) {
  // A restore has an end, and its user needs the data more than the reserve.
  if (configuration.is_incomplete()) return;
  const auto& mirror = configuration.mirror;
  limit_.reserve_bytes =
      (mirror ? mirror->reserve : service_.disk_reserve).on_disk_of(capacity_bytes);
}

void ReserveWatch::update(const Sizes& sizes) {
  // With less, the disk counts as full. The node cannot grow then, so the others need not stop.
  constexpr std::uint64_t kUsableBytesMin = 1 << 20;
  if (limit_.reserve_bytes == 0) return;
  // To prune, a node writes a snapshot, a base, a segment of its log, and the rest of a block file.
  const std::uint64_t own_bytes =
      2 * sizes.data_bytes + service_.log_segment_bytes +
      std::min<std::uint64_t>(sizes.block_bytes, service_.block_file_bytes);
  limit_.stop_bytes = limit_.reserve_bytes + own_bytes;
  // The disk was measured before the queued blocks came, each of which is also in the log.
  const std::uint64_t unmeasured_bytes = 2 * sizes.queued_bytes;
  is_reached_ =
      sizes.free_bytes >= kUsableBytesMin && sizes.free_bytes < needed_bytes() + unmeasured_bytes;
}

std::uint64_t ReserveWatch::needed_bytes() const {
  return limit_.stop_bytes + (is_reached_ ? limit_.reserve_bytes / 8 : 0);
}

}  // namespace paxledger::node
