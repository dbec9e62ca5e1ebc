#include "core/engine/writes/batch_roots.hpp"

#include <span>
#include <vector>

#include "core/ledger/merkle.hpp"

namespace paxledger::engine {
namespace {

bool has_few_large_commands(const Batch& batch) {
  constexpr std::size_t kLargeCommandBytes = std::size_t{32} << 10;
  const std::size_t count = batch.commands.size();
  return count > 0 && count < ledger::kLanes && batch.ops.size() / count >= kLargeCommandBytes;
}

// Shared bytes never change, and keep their address while somebody holds them.
bool are_identical(const SharedBytes& one, const SharedBytes& other) {
  return one.view().data() == other.view().data() && one.size() == other.size();
}

}  // namespace

std::optional<Digest> BatchRoots::root_of(Slot slot, const Batch& batch,
                                          const paxos::Acceptor& acceptor) {
  hashed_.erase(hashed_.begin(), hashed_.lower_bound(slot));
  if (is_on_ && hashed_.empty() && has_few_large_commands(batch)) hash_ahead(slot, batch, acceptor);
  const auto found = hashed_.extract(slot);
  if (!found || !are_identical(found.mapped().ops, batch.ops)) return std::nullopt;
  return found.mapped().root;
}

void BatchRoots::hash_ahead(Slot slot, const Batch& batch, const paxos::Acceptor& acceptor) {
  std::vector<std::string_view> commands = batch.commands;
  hashed_.emplace(slot, batch);
  for (std::size_t ahead = 1; ahead <= ledger::kLanes; ++ahead) {
    const paxos::AcceptedValue* const accepted = acceptor.at(slot.plus(ahead));
    // Decoding a batch with a proof of work would hash it.
    if (accepted == nullptr || batch.work_bits > 0) break;
    auto later = decode_batch(accepted->value);
    if (!later || !has_few_large_commands(*later)) continue;
    if (commands.size() + later->commands.size() > ledger::kLanes) break;
    commands.insert(commands.end(), later->commands.begin(), later->commands.end());
    hashed_.emplace(slot.plus(ahead), std::move(*later));
  }

  const std::vector<Digest> leaves = ledger::merkle_leaves(commands);
  std::span<const Digest> rest = leaves;
  for (auto& [its_slot, each] : hashed_) {
    each.root = ledger::merkle_root(rest.first(each.commands.size()));
    rest = rest.subspan(each.commands.size());
  }
}

}  // namespace paxledger::engine
