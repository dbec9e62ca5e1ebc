// Blocks, batches, and the exports of a chain.
#include <sstream>

#include "base/invariant.hpp"
#include "core/engine/state/applied_state.hpp"
#include "fuzz/samples.hpp"
#include "fuzz/target.hpp"
#include "old_data/old_block.hpp"
#include "tools/cli/history/export_file.hpp"

namespace paxledger::fuzz {
namespace {

bool fuzz_block(std::string_view input) {
  const SharedBytes bytes = SharedBytes::copy_of(input);
  if (const auto block = ledger::decode_block(bytes)) {
    invariant(ledger::encode_block(*block) == input, "a block has one encoding");
    return true;
  }
  if (const auto block = old_data::decode_old_block(bytes)) {
    invariant(old_data::encode_old_block(*block) == input, "an old block has one encoding");
    return true;
  }
  // A batch has no Merkle root, so mutations reach its commands.
  if (const auto block = old_data::OldHead().extend(bytes)) {
    for (const std::string_view command : old_data::commands_of(*block))
      (void)old_data::parse_old_command(command);
    (void)old_data::with_current_commands(*block);
    return true;
  }
  return engine::decode_batch(bytes).ok();
}

Seeds block_seeds() {
  Seeds seeds = sample_blocks("85e0529/timers");
  const SharedBytes command(sample_commands("85e0529/timers").back());
  seeds.emplace_back(engine::encode_batch({}, 0, {command, command}).view());
  for (const std::string& bytes : sample_blocks("6ae62e5/reserved-keys")) {
    seeds.push_back(bytes);
    const ledger::Block block = *old_data::decode_old_block(SharedBytes(bytes));
    std::string batch;  // old_data/old_block.hpp has its format.
    append_le(batch, std::uint32_t{1});
    append_le(batch, block.header.op_count);
    append_le(batch, block.header.proposal.timestamp.microseconds());
    append_le(batch, block.header.nonce);
    batch += block.ops.view();
    if (block.header.op_count > 0) seeds.push_back(batch);
  }
  return seeds;
}

bool fuzz_export(std::string_view input) {
  std::istringstream in{std::string(input)};
  const auto summary = cli::verify_export(in);
  return summary && summary->height > Height(0);
}

Seeds export_seeds() {
  constexpr std::size_t kBytes = 2400;  // That is enough for the header and a few blocks.
  Seeds seeds{sample("85e0529/export-users/history.jsonl"), sample("6ae62e5/export/history.jsonl")};
  for (std::string& text : seeds) text.resize(text.rfind('\n', kBytes) + 1);
  return seeds;
}

// Anybody can compute the hashes of an export or of a backup's blocks. So the input is a list of
// any commands, also those that only nodes may send, and it is exported as a valid block.
bool fuzz_forged_chain(std::string_view input) {
  std::vector<SharedBytes> commands;
  for (ByteReader in(input); !in.empty();) commands.push_back(SharedBytes::copy_of(in.sized()));
  const auto batch = engine::decode_batch(engine::encode_batch({}, 0, commands));
  if (!batch) return false;
  engine::AppliedState state(ledger::cluster_id("forged"));
  const auto applied = state.apply_batch(*batch);
  const auto outcomes = kv::decode_outcomes(applied.record.outcomes);
  invariant(outcomes.ok(), "the outcomes of any commands can be read");

  std::stringstream file;
  cli::write_export_header(file, "forged", Height(1), Height(1));
  cli::write_export_block(file, applied.block, *outcomes);
  const auto summary = cli::verify_export(file);
  if (state.store().version() > kv::kVersionMax) {
    invariant(!summary, "a newer cluster version is refused");
    return false;
  }
  invariant(summary && summary->problem.empty(), "the export of any commands can be verified");
  return !applied.commands.empty();
}

Seeds forged_chain_seeds() {
  Seeds seeds;
  for (const char* const cluster : {"85e0529/timers", "85e0529/etcd"}) {
    std::string& list = seeds.emplace_back();
    for (const std::string& command : sample_commands(cluster)) append_sized(list, command);
  }
  return seeds;
}

}  // namespace

Targets ledger_targets() {
  return {{"block", fuzz_block, block_seeds},
          {"export", fuzz_export, export_seeds},
          {"forged_chain", fuzz_forged_chain, forged_chain_seeds, /*quick_inputs=*/80}};
}

}  // namespace paxledger::fuzz
