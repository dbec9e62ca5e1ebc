#include "sim/checks/checkpoint_check.hpp"

#include <algorithm>

#include "core/ledger/signed_note.hpp"

namespace paxledger::sim {

std::string CheckpointCheck::follow(const AgreedHistory& history) {
  if (replayed_.height() == history.height()) return {};
  const ledger::Block& block = history.block(replayed_.height().next());
  const auto applied = replayed_.apply_block(block);
  if (!applied) return "chain: " + applied.error().message;
  records_.push_back({applied->record.revision, applied->record.outcomes,
                      kv::PruneMark::of(replayed_.store().tree())});
  chain_.append(ledger::merkle_leaf(block.hash.view()));
  const auto& open = replayed_.open_checkpoint();
  if (open && open->height() == block.header.height) {
    checkpoints_[open->height()] = {open->record.checkpoint.cluster, open->height(), chain_.root(),
                                    open->tree.digest()};
  }

  const auto& logged = replayed_.logged_checkpoint();
  if (!logged || logged->height() == logged_) return {};
  logged_ = logged->height();
  const auto& [checkpoint, signatures] = logged->record;
  const std::string what = "checkpoint: logs checkpoint " + std::to_string(logged_.value());
  if (!compare(checkpoint).empty()) return what + " with wrong digests";
  const paxos::Membership& voters = history.newest_epoch().membership;
  const auto valid = std::count_if(signatures.begin(), signatures.end(), [&](const auto& each) {
    return voters.contains(each.node) && signers_[logged_].contains(each.node);
  });
  if (static_cast<std::size_t>(valid) > voters.voters().size() / 2) return {};
  return what + ", which no majority has signed";
}

std::string CheckpointCheck::compare(const ledger::Checkpoint& checkpoint) const {
  const auto known = checkpoints_.find(checkpoint.height);
  if (known != checkpoints_.end() && known->second == checkpoint) return {};
  return "state: its digests at height " + std::to_string(checkpoint.height.value()) +
         " are not those of the decided blocks";
}

std::string CheckpointCheck::proves(const engine::Prove& asked, Height floor,
                                    const engine::Reply& reply,
                                    const AgreedHistory& history) const {
  const auto& result = std::get<kv::CommandResult>(reply.what);
  if (result.code != ErrorCode::ok) return {};
  const std::string what = "proof: at checkpoint " + std::to_string(reply.height.value()) + ": ";
  const auto proof = kv::decode_proof(result.value.view());
  if (!proof) return what + proof.error().message;
  const auto checkpoint = ledger::parse_note(proof->note);
  if (!checkpoint) return what + checkpoint.error().message;
  if (checkpoint->height != reply.height || reply.height > logged_ ||
      !compare(*checkpoint).empty()) {
    return what + "the log has no such checkpoint";
  }
  if (checkpoints_.contains(asked.known)) {
    const auto extends =
        ledger::verify_extends(checkpoints_.at(asked.known), *checkpoint, proof->consistency);
    if (!extends) return what + extends.error().message;
  }
  const kv::KeyRange page{asked.range.from, proof->range.to};
  const auto entries = kv::verify_range(proof->tree, checkpoint->state, page);
  if (!entries) return what + entries.error().message;
  if (entries->empty() && page != asked.range) return what + "an empty page is not the last one";

  const Height fresh = asked.at == Height(0) ? std::max(floor, reply.height) : asked.at;
  for (const auto& versions : history.versions()) {
    const std::string& key = versions.first;
    if (!page.contains(key)) continue;
    const KeyVersion version = history.at(key, fresh);
    const auto entry = std::find_if(entries->begin(), entries->end(),
                                    [&](const kv::Entry& each) { return each.key == key; });
    const bool equal = entry == entries->end()
                           ? !version.value
                           : version.value == entry->value && version.revision == entry->revision;
    if (!equal)
      return what + printable(key) + " was different at height " + std::to_string(fresh.value());
  }
  return {};
}

void CheckpointCheck::has_snapshot(NodeId node, Height height) {
  snapshots_[node] = std::max(snapshots_[node], height);
}

std::string CheckpointCheck::prunes(Height first, const std::vector<Height>& own,
                                    const paxos::Membership& voters) const {
  const std::string what = "pruning: prunes the blocks below " + std::to_string(first.value());
  const auto covers = [first](Height snapshot) { return snapshot.next() >= first; };
  if (std::count_if(own.begin(), own.end(), covers) < 2) {
    return what + " without two snapshots that cover them";
  }
  const auto holders = std::count_if(snapshots_.begin(), snapshots_.end(), [&](const auto& each) {
    return voters.contains(each.first) && covers(each.second);
  });
  if (static_cast<std::size_t>(holders) > voters.voters().size() / 2) return {};
  return what + ", which the snapshots of no majority cover";
}

}  // namespace paxledger::sim
