#include "disk/history/open_block.hpp"

#include <algorithm>
#include <utility>

#include "base/try.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::history {

Error mismatch(Height height) {
  return {ErrorCode::damaged, "the history does not match block " + std::to_string(height.value())};
}

Result<OpenBlock> OpenBlock::open(const BlockSummary& summary, SharedBytes bytes) {
  ASSIGN_OR_RETURN(outcomes, kv::decode_outcomes(summary.outcomes));
  const auto commands =
      ledger::split_ops(bytes.view().substr(std::min(bytes.size(), ledger::kHeaderBytes)),
                        static_cast<std::uint32_t>(outcomes.size()));
  if (!commands) return mismatch(summary.height);
  OpenBlock block;
  block.height_ = summary.height;
  block.time_ = summary.time;
  block.before_ = kv::revision_before(summary.outcomes);
  block.commands_.reserve(outcomes.size());
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    kv::Outcome& outcome = outcomes[i];
    if (outcome.revision != Revision(0))
      block.commands_.push_back({(*commands)[i], std::move(outcome)});
  }
  block.memory_bytes_ = bytes.size() + outcomes.size() * sizeof(Command);
  block.bytes_ = std::move(bytes);
  return block;
}

bool OpenBlock::read(Command& command) {
  const auto parsed = kv::parse_command(command.bytes);
  if (!parsed) return false;
  command.expires = kv::traits_of(parsed->operation).expires;
  std::uint16_t order = 0;
  const auto add_write = [&](const kv::KeyAccess& write) {
    memory_bytes_ += sizeof(Write) + write.key.size();
    if (write.to) {
      command.deleted_ranges.emplace_back(write.keys().range(), order++);
      return;
    }
    const bool is_put = write.kind == kv::KeyAccess::Kind::put;
    command.writes.push_back({std::string(write.key),
                              write.is_computed ? std::uint16_t{0} : order++,
                              is_put ? std::optional(write.value) : std::nullopt, write.lease});
  };
  if (const auto* const mirrored = parsed->as<kv::MirrorRevision>()) {
    const bool has_parts = mirrored->head().part > 0;
    for (const kv::Entry& entry : mirrored->applied(command.outcome)) {
      add_write({.kind = entry.version > 0 ? kv::KeyAccess::Kind::put : kv::KeyAccess::Kind::remove,
                 .key = entry.key,
                 .value = entry.value,
                 .lease = entry.lease,
                 .is_computed = has_parts});
      command.writes.back().created = entry.created;
      command.writes.back().version = entry.version;
    }
    if (has_parts) memory_bytes_ += command.outcome.puts.size();
  } else {
    kv::for_each_write(parsed->operation, command.outcome, add_write);
  }
  if (!std::ranges::is_sorted(command.writes, {}, &Write::key)) {
    std::ranges::stable_sort(command.writes, {}, &Write::key);
  }
  command.is_read = true;
  return true;
}

Result<OpenBlock::Described> OpenBlock::describe(const KeyChange& change) {
  const auto command = std::ranges::partition_point(commands_, [&change](const Command& each) {
    return each.outcome.revision < change.revision;
  });
  if (command == commands_.end() || command->outcome.revision != change.revision ||
      !(command->is_read || read(*command))) {
    return mismatch(height_);
  }
  const auto write = std::ranges::partition_point(
      command->writes, [&change](const Write& each) { return each.key < change.key; });
  const bool is_named = write != command->writes.end() && write->key == change.key;
  Described described{{.key = SharedBytes::copy_of(change.key),
                       .revision = change.revision,
                       .height = height_,
                       .time = time_,
                       .user = command->outcome.user,
                       .expired = command->expires},
                      is_named ? write->order : std::uint16_t{0}};
  if (change.deleted) {
    // If several steps delete the key, the first one has removed it, and its order counts.
    for (const auto& [range, order] : command->deleted_ranges) {
      if (is_named && write->order < order) break;
      if (!range.contains(change.key) || kv::is_system_key(change.key)) continue;
      described.order = order;
      break;
    }
    return described;
  }
  if (!is_named || !write->value) return mismatch(height_);
  kv::PastChange& put = described.change;
  put.value = SharedBytes::copy_of(*write->value);
  put.lease = write->lease;
  put.version = change.version + 1;
  put.created = put.version == 1 ? change.revision : change.created;
  if (write->version > 0) {
    put.version = write->version;
    put.created = write->created;
  }
  return described;
}

}  // namespace paxledger::history
