#include "servers/mirror/early_pruner.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"
#include "client/history/read_mirror.hpp"
#include "core/kv/commands/prune.hpp"

namespace paxledger::mirror {
namespace {

// A pruning writes two snapshots, which a tiny history is not worth.
constexpr std::int64_t kPrunedBytesMin = 1 << 20;
// A node reports the space that it has freed at its next tick.
constexpr Duration kRestAfterPruning = std::chrono::seconds(2);

}  // namespace

std::optional<Height> early_horizon(const NodeDisk& disk, std::uint64_t awaited_bytes) {
  const client::NodeStatus& node = disk.status;
  const std::uint64_t margin = node.mirror_disk->margin_bytes();
  const auto lacking_to_follow = static_cast<std::int64_t>(awaited_bytes) - disk.room_bytes();
  const auto lacking = lacking_to_follow + static_cast<std::int64_t>(margin / 2);
  const auto history = static_cast<std::int64_t>(node.history_bytes);
  const std::uint64_t first = node.first_block.value_or(0);
  if (lacking <= 0 || history < kPrunedBytesMin) return std::nullopt;
  if (first == 0 || first >= node.height) return std::nullopt;

  // With fewer blocks, the node also needs less room of its own for the copy of a block file.
  const auto own_bytes =
      static_cast<std::int64_t>(node.mirror_disk->stop_bytes - node.mirror_disk->reserve_bytes);
  const std::int64_t gain_max = history + std::min(history, own_bytes);
  if (gain_max < (lacking_to_follow >= 0 ? lacking_to_follow : lacking)) return std::nullopt;

  // Blocks differ in size, so the share is a guess, and another pruning may follow.
  const double wanted = static_cast<double>(lacking) + static_cast<double>(margin);
  const double share = std::min(wanted / static_cast<double>(history), 0.5);
  const auto blocks = static_cast<std::uint64_t>(share * static_cast<double>(node.height - first));
  return Height(first + blocks + 1);
}

Result<std::optional<Timestamp>> EarlyPruner::prune_if_due(const NodeDisk& disk,
                                                           std::uint64_t awaited_bytes) {
  const std::optional<Timestamp> nothing;
  const std::optional<Height> horizon = early_horizon(disk, awaited_bytes);
  if (!horizon) return nothing;
  const client::Outcome mark = ledger_.get(kv::kPruneKey).get();
  if (!mark.ok() && mark.code != ErrorCode::not_found) return mark.error();
  if (kv::PruneMark::parse(mark.value.view()).asked_at.value() > disk.status.pruned) {
    rests_until_ = SteadyClock::now() + kRestAfterPruning;
  }
  if (SteadyClock::now() < rests_until_) return nothing;

  Timestamp time;
  const auto note_time = [&time](const ledger::Block& block, const client::Outcomes& /*outcomes*/) {
    time = block.header.proposal.timestamp;
    return Result<void>();
  };
  const Height last(horizon->value() - 1);
  RETURN_IF_ERROR(client::read_blocks(ledger_, {.endpoint = disk.endpoint}, last, last, note_time));
  ASSIGN_OR_RETURN(mirror, client::read_mirror(ledger_));
  if (!mirror.mark) return nothing;

  invariant(horizon->value() <= disk.status.height, "an early pruning keeps the newest block");
  std::string encoded_time;
  append_le(encoded_time, time.microseconds());
  const client::Outcome logged = ledger_.execute(kv::Prune{*horizon, encoded_time}).get();
  if (!logged.ok()) return logged.error();
  return std::optional(time);
}

}  // namespace paxledger::mirror
