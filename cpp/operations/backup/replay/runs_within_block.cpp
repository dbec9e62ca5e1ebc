#include "operations/backup/replay/runs_within_block.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/kv/runs/message_loader.hpp"
#include "core/kv/state_keys.hpp"
#include "core/kv/topics_as_keys/conversion.hpp"

namespace paxledger::backup {

// A command raises the revision by one, or by the number of its messages. Only a restore and a
// mirror make it jump, and neither has a message by then.
void RunsWithinBlock::prepare(const kv::StateMachine& state, const ledger::Block& block) {
  before_.reset();
  const std::uint64_t distance = wanted_.value() - std::min(wanted_, state.revision()).value();
  if (distance >= std::uint64_t{block.header.op_count} * kv::kBatchMessagesMax) return;
  std::uint64_t reach = 0;
  for (ByteReader in(block.ops.view()); !in.empty();)
    reach += std::max<std::size_t>(kv::messages_in(in.sized()).size(), 1);
  if (distance < reach) before_ = state;
}

Result<void> RunsWithinBlock::write_into(kv::Tree& tree, const ledger::Block& block,
                                         std::string_view outcomes, ClusterTime time) {
  if (!before_) return {};
  ASSIGN_OR_RETURN(commands, ledger::split_ops(block.ops.view(), block.header.op_count));
  ASSIGN_OR_RETURN(results, kv::decode_outcomes(outcomes));
  invariant(results.size() == commands.size(), "each command has an outcome");
  before_->advance_time(time, block.header.height, block.header.proposal.timestamp);
  for (std::uint32_t i = 0; i < commands.size() && results[i].revision <= wanted_; ++i) {
    // The state machine ignores the commands of the engine.
    if (const auto command = kv::parse_command(commands[i])) before_->apply(*command, i);
  }
  for (const kv::KeyRange& range :
       {kv::KeyRange::of_prefix(kv::kRunsPrefix), kv::KeyRange::of_key(kv::kConversionKey),
        kv::KeyRange::of_key(kv::kVersionKey)}) {
    tree.cut(range);
    for (auto cursor = before_->tree().walk(range); const auto entry = cursor.next();)
      tree.put(*entry);
  }
  before_.reset();
  return {};
}

}  // namespace paxledger::backup
