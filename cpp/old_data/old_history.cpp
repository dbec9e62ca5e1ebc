#include "old_data/old_history.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/try.hpp"
#include "old_data/old_directory.hpp"
#include "old_data/old_log.hpp"

namespace paxledger::old_data {
namespace {

// The block that all chains have next, or that of a majority. Removes the chains that end or
// differ. Precondition: all have the same head.
Result<std::optional<ledger::Block>> next_block(std::map<NodeId, OldChainReader>& chains,
                                                std::size_t quorum, OldHistory& history) {
  std::map<NodeId, ledger::Block> blocks;
  std::map<Digest, std::size_t> copies;
  for (auto& [node, chain] : chains) {
    if (auto block = chain.next()) {
      ++copies[block->hash];
      blocks.emplace(node, std::move(*block));
    } else if (chain.problem && !chain.is_torn) {
      history.warnings.push_back(fmt::format("node {}: {}, block {}: {}", node.value(),
                                             chain.problem->file, chain.problem->height.value(),
                                             chain.problem->text));
    }
  }
  const std::uint64_t height = history.head.height.next().value();
  std::optional<ledger::Block> chosen;
  for (auto& [node, block] : blocks) {
    if (copies.size() == 1 || copies[block.hash] >= quorum) {
      chosen = block;
    } else {
      history.warnings.push_back(
          fmt::format("node {}: its block {} is not that of a majority", node.value(), height));
    }
  }
  if (!chosen && !blocks.empty()) {
    return Error{ErrorCode::damaged,
                 fmt::format("the nodes have different blocks at height {}, and none has a "
                             "majority. Move away the folders whose history is wrong",
                             height)};
  }
  std::erase_if(chains, [&](const auto& each) {
    const auto found = blocks.find(each.first);
    return found == blocks.end() || found->second.hash != chosen->hash;
  });
  return chosen;
}

// Why a log may lack votes above `chosen`; empty if it has all.
std::string why_incomplete(NodeId node, const std::map<NodeId, OldLog>& logs, Slot chosen) {
  const auto generation = [node](const OldLog& log) {
    const auto found = log.generations.find(node);
    return found == log.generations.end() ? 0 : found->second;
  };
  const OldLog& log = logs.at(node);
  if (log.abstains_without_bound || log.abstains_through > chosen) {
    return "it had lost its log, and did not vote yet";
  }
  if (log.complete_above > chosen) return "its log continues blocks that no node has";
  for (const auto& [other, its_log] : logs) {
    if (generation(its_log) <= generation(log)) continue;
    return fmt::format("its log is older than node {} knows it", other.value());
  }
  return {};
}

// The batches of the highest ballots above the chain.
Result<std::map<Slot, OldAcceptance>> read_open_slots(storage::Disk& disk, ClusterId cluster,
                                                      const std::vector<OldNode>& nodes,
                                                      bool accepts_loss, OldHistory& history) {
  const Slot chosen = slot_of(history.head.height);
  const auto warn = [&](NodeId node, const std::string& text) {
    history.warnings.push_back(fmt::format("node {}: {}", node.value(), text));
  };
  std::map<NodeId, OldLog> logs;
  for (const OldNode& node : nodes) {
    auto log = read_old_log(disk, node.root + "/log", cluster, node.id, chosen);
    if (log) {
      logs.emplace(node.id, std::move(*log));
    } else {
      warn(node.id, log.error().message);
    }
  }
  std::map<Slot, OldAcceptance> open;
  std::size_t complete = 0;
  for (const auto& [node, log] : logs) {
    if (const std::string why = why_incomplete(node, logs, chosen); !why.empty()) {
      warn(node, why);
      continue;
    }
    ++complete;
    for (const auto& [slot, accepted] : log.accepted) {
      OldAcceptance& best = open[slot];
      if (best.ballot < accepted.ballot) best = accepted;
    }
  }
  if (complete > nodes.size() / 2) return open;
  std::string text = fmt::format(
      "only {} of {} nodes have a complete log, so acknowledged writes after block {} may be lost",
      complete, nodes.size(), chosen.value());
  if (accepts_loss) {
    history.warnings.push_back(std::move(text));
    return open;
  }
  text +=
      ". If a disk is not mounted, mount it. `paxledger upgrade --accept-data-loss` goes on with "
      "what is left";
  for (const std::string& warning : history.warnings) text += "\n" + warning;
  return Error{ErrorCode::no_quorum, text};
}

}  // namespace

Result<OldHistory> find_old_history(storage::Disk& disk, ClusterId cluster,
                                    const std::vector<OldNode>& nodes, bool accepts_loss,
                                    const storage::BlockConsumer& consume) {
  OldHistory history{.head = {.hash = ledger::genesis(cluster)}};
  std::map<NodeId, OldChainReader> chains;
  for (const OldNode& node : nodes) chains.try_emplace(node.id, disk, node.root, cluster);
  while (!chains.empty()) {
    ASSIGN_OR_RETURN(block, next_block(chains, nodes.size() / 2 + 1, history));
    if (!block) break;
    RETURN_IF_ERROR(history.head.append(*block));
    RETURN_IF_ERROR(consume(*block));
  }
  history.in_block_files = history.head.height;
  ASSIGN_OR_RETURN(open, read_open_slots(disk, cluster, nodes, accepts_loss, history));
  for (const auto& [slot, accepted] : open) {
    while (slot_of(history.head.height) < slot) {
      const bool is_hole = slot_of(history.head.height.next()) < slot;
      ASSIGN_OR_RETURN(block, history.head.extend(is_hole ? SharedBytes() : accepted.batch));
      RETURN_IF_ERROR(consume(block));
    }
  }
  return history;
}

}  // namespace paxledger::old_data
