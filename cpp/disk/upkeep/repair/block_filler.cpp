#include "disk/upkeep/repair/block_filler.hpp"

#include <algorithm>
#include <deque>
#include <ranges>

#include "base/try.hpp"
#include "disk/storage/blocks/file_replacement.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {
namespace {

using storage::BlockRun;
using storage::ChainHead;

// Returns the height and the hash of the last block, if that is valid and within the range.
std::optional<ChainHead> head_of(const std::vector<SharedBytes>& blocks, HeightRange range) {
  if (blocks.empty()) return std::nullopt;
  const auto block = ledger::decode_block(blocks.back());
  if (!block || !range.contains(block->header.height)) return std::nullopt;
  return ChainHead{block->header.height, block->hash};
}

class BlockFiller {
 public:
  BlockFiller(Context& context, Peers& peers, const Need& need)
      : context_(context), blocks_(context.blocks), peers_(peers), need_(need) {}

  Task<Outcome> run() {
    CO_ASSIGN_OR_RETURN(helps, co_await would_help());
    if (!helps) co_return failure_;
    CO_ASSIGN_OR_RETURN(start, co_await find_start(need_.heights));
    if (!start) co_return failure_;
    CO_RETURN_IF_ERROR(check_room());

    next_ = *start;
    CO_RETURN_IF_ERROR(co_await walk());
    if (gathered_.empty()) co_return Outcome::waiting;

    while (context_.is_changing_old_files) co_await context_.next_event();
    context_.is_changing_old_files = true;
    const auto stored = co_await store();
    context_.is_changing_old_files = false;
    context_.notify();
    if (!stored) co_return stored.error();
    co_return Outcome::progress;
  }

 private:
  using Heads = std::multimap<Height, std::pair<NodeId, Digest>, std::greater<>>;

  // --- where the walk begins ---------------------------------------------------------------------

  // A damaged file stays as it is unless the repair gains a block, or pruning must cut the file.
  Task<bool> would_help() {
    const storage::FileDamage& damage = need_.damage;
    const Height marked = context_.situation.mark.first;
    const bool must_be_cut = need_.heights.first == marked && blocks_.first() < marked;
    if (!damage.is_flawed || damage.gaps.empty() || must_be_cut) co_return true;
    if (damage.untrusted_through > damage.gaps.back().last) co_return true;
    for (std::size_t index = damage.gaps.size(); index-- > 0;) {
      const HeightRange gap = damage.gaps[index];
      CO_ASSIGN_OR_RETURN(start, co_await find_start(gap));
      // The drive may still give a bad sector back, so the walk never passes over one.
      if (damage.has_bad_sector) co_return start && start->height == gap.last;
      if (start) co_return true;
    }
    co_return false;
  }

  // Finds the highest block of the range that some node has, and whose hash can be trusted.
  Task<std::optional<ChainHead>> find_start(HeightRange range) {
    CO_ASSIGN_OR_RETURN(run, blocks_.read_last(range, 0));
    const auto own = head_of(run.blocks, range);
    const bool trusts_own = own && own->height > need_.damage.untrusted_through;
    // No file may take over the height of a block that the node has, without having that block.
    if (!run.blocks.empty()) range.first = trusts_own ? run.first.next() : run.first;
    if (range.empty()) co_return own;

    CO_ASSIGN_OR_RETURN(heads, co_await gather_heads(range));
    if (own && !trusts_own) heads.emplace(own->height, std::pair(kNobody, own->hash));
    for (const auto& [height, offered] : heads) {
      CO_ASSIGN_OR_RETURN(is_right, is_trusted({height, offered.second}, offered.first, heads));
      if (is_right) co_return std::optional(ChainHead{height, offered.second});
      if (offered.first != kNobody) failure_ = Outcome::waiting;
    }
    co_return trusts_own ? own : std::nullopt;
  }

  // Asks everybody for the highest block that they have in the range.
  Task<Heads> gather_heads(HeightRange range) {
    const std::vector<NodeId> nodes = peers_.reachable();
    const Message question = AskBlocks{range, 0};
    CO_ASSIGN_OR_RETURN(answers, co_await peers_.ask<OldBlocks>(nodes, question));
    if (answers.size() < peers_.all().size() || !context_.has_surveyed_detached) {
      failure_ = Outcome::waiting;
    }
    Heads heads;
    for (const auto& [node, answer] : answers) {
      if (const auto head = head_of(answer.blocks, range)) {
        heads.emplace(head->height, std::pair(node, head->hash));
      } else if (!answer.blocks.empty()) {
        accuse(node, answer.first);
      }
    }
    CO_ASSIGN_OR_RETURN(spare, context_.read_last_spare(range, 0));
    if (const auto head = head_of(spare.blocks, range)) {
      heads.emplace(head->height, std::pair(kNobody, head->hash));
    }
    co_return heads;
  }

  // Below a block that no node has, the chain gives no hash. There a majority must agree.
  Result<bool> is_trusted(const ChainHead& head, NodeId from, const Heads& heads) {
    ASSIGN_OR_RETURN(hash, blocks_.trusted_hash(head.height));
    if (hash && *hash != head.hash && from != kNobody) accuse(from, head.height);
    if (hash) return *hash == head.hash;
    std::set<NodeId> witnesses;
    for (const auto& [height, offered] : heads) {
      if (offered.second == head.hash) witnesses.insert(offered.first);
    }
    return witnesses.size() >= context_.situation.quorum;
  }

  void accuse(NodeId node, Height height) {
    failure_ = Outcome::waiting;
    peers_.accuse(
        node, "its block " + std::to_string(height.value()) + " is not that of this node's chain");
  }

  // --- the walk ----------------------------------------------------------------------------------

  [[nodiscard]] HeightRange rest() const { return {need_.heights.first, next_.height}; }

  [[nodiscard]] std::uint64_t bytes_max() const {
    const std::uint64_t memory = 64 * context_.options.message_bytes;
    return need_.damage.is_flawed ? memory : std::min(memory, blocks_.options().file_bytes);
  }

  Task<> walk() {
    while (!rest().empty() && bytes_ < bytes_max()) {
      const Instant began = context_.host.now();
      const Height before = next_.height;
      CO_ASSIGN_OR_RETURN(lacking, co_await take_own());
      if (next_.height == before) CO_RETURN_IF_ERROR(co_await fetch(lacking));
      if (next_.height == before) break;
      const Duration pause = pause_after_step(context_, need_, began);
      if (pause > Duration(0)) co_await context_.rest(Lane::repair, pause);
    }
    co_return {};
  }

  // Takes the next blocks from the node's own files. If they lack them, returns what to fetch.
  Task<HeightRange> take_own() {
    const HeightRange wanted = rest();
    const std::size_t bytes = context_.options.message_bytes;
    CO_ASSIGN_OR_RETURN(stored, blocks_.read_last(wanted, bytes));
    CO_RETURN_IF_ERROR(co_await take(stored));
    if (next_.height == wanted.last) {
      CO_ASSIGN_OR_RETURN(spare, context_.read_last_spare(wanted, bytes));
      CO_RETURN_IF_ERROR(co_await take(spare));
    }
    const Height own = stored.heights().last;
    co_return own < wanted.last ? wanted.from(own.next()) : wanted;
  }

  Task<> fetch(HeightRange heights) {
    const Message question = AskBlocks{heights, context_.options.message_bytes};
    std::vector<NodeId> nodes = peers_.reachable();
    std::ranges::stable_partition(nodes, [this](NodeId node) { return node == source_; });
    for (const NodeId node : nodes) {
      const std::vector<NodeId> one(1, node);
      CO_ASSIGN_OR_RETURN(answers, co_await peers_.ask<OldBlocks>(one, question));
      if (answers.empty()) continue;
      const BlockRun run{answers.at(node).first, std::move(answers.at(node).blocks)};
      CO_ASSIGN_OR_RETURN(all_fit, co_await take(run));
      if (!all_fit) accuse(node, next_.height);
      source_ = all_fit ? node : kNobody;
      if (next_.height < heights.last) break;
    }
    co_return {};
  }

  // Continues the walk with these blocks, if they end where it stands. Returns false at a wrong
  // one.
  Task<bool> take(const BlockRun& run) {
    if (run.blocks.empty() || run.heights().last != next_.height) co_return true;
    const std::uint64_t limit = bytes_max();
    const auto check = [&] {
      for (const SharedBytes& bytes : run.blocks | std::views::reverse) {
        if (rest().empty() || bytes_ >= limit) break;
        const auto block = ledger::decode_block(bytes);
        if (!block || block->hash != next_.hash) return false;
        gathered_.push_front(SharedBytes::copy_of(bytes.view()));
        bytes_ += storage::kFrameHeaderBytes + bytes.size();
        next_ = {height_below(next_.height), block->header.previous};
      }
      return true;
    };
    const bool all_fit = co_await context_.run(Lane::repair, check);
    co_return all_fit;
  }

  // --- the new file ------------------------------------------------------------------------------

  // No file may take the room that the node needs to vote. Only the repair of a loss may use the
  // reserve of the disk.
  Result<void> check_room() const {
    const Options& options = context_.options;
    const std::uint64_t for_others = need_.is_loss() ? 0 : options.copy_reserve_bytes;
    const std::uint64_t needed = std::max(options.reserve_bytes, for_others) + bytes_max();
    const bool is_small = need_.damage.is_flawed;
    if (is_small || context_.host.free_bytes() >= needed) return {};
    return Error{ErrorCode::disk_full, "it needs " + std::to_string((needed >> 20) + 1) +
                                           " MiB of free space in " + context_.paths.root};
  }

  // Pruning or an inspection may have changed the store since the walk began.
  Result<bool> is_still_wanted(HeightRange heights) {
    if (heights.first < std::max(context_.situation.mark.first, context_.pruned_below))
      return false;
    if (need_.cause == Need::Cause::copy) return need_.heights.last.next() == blocks_.first();
    const auto is_ours = [&](const storage::BlockStore::Defect& defect) {
      return defect.heights.first <= heights.first && defect.heights.last == need_.heights.last;
    };
    ASSIGN_OR_RETURN(higher, blocks_.read_last(need_.heights.from(heights.last.next()), 0));
    return higher.blocks.empty() && std::ranges::any_of(blocks_.defects(), is_ours);
  }

  Task<> store() {
    const BlockRun run{next_.height.next(), std::vector(gathered_.begin(), gathered_.end())};
    const HeightRange heights = run.heights();
    CO_ASSIGN_OR_RETURN(is_wanted, is_still_wanted(heights));
    if (!is_wanted) co_return {};

    const storage::BlockPlace place = blocks_.place();
    const std::string temporary = storage::replacement_path(place.directory);
    const Height first = blocks_.first();
    const auto write = [&]() -> Result<void> {
      if (heights.first < first) {
        RETURN_IF_ERROR(
            storage::sweep_blocks(context_.disk, place.directory, first, context_.options.archive));
      }
      return storage::write_block_file(context_.disk, temporary, place.cluster, run);
    };
    auto stored = co_await context_.run(Lane::repair, write);
    if (stored) stored = install(temporary, heights);
    if (const auto is_left = context_.disk.exists(temporary); is_left && *is_left) {
      CO_RETURN_IF_ERROR(context_.disk.remove(temporary));
    }
    co_return stored;
  }

  // A new file that begins at `first` replaces the old one there, with all its leftovers.
  Result<void> check_may_replace(Height first) {
    ASSIGN_OR_RETURN(needed,
                     context_.leftovers.find_needed_file({first, first}, context_.first_needed()));
    if (!needed) return {};
    return Error{ErrorCode::repairing,
                 "their file has copies of later blocks, whose repair comes first"};
  }

  Result<void> install(const std::string& temporary, HeightRange heights) {
    RETURN_IF_ERROR(check_may_replace(heights.first));
    ASSIGN_OR_RETURN(is_wanted, is_still_wanted(heights));
    if (!is_wanted) return {};
    invariant(context_.is_changing_old_files, "a copy and a pruning take turns");
    assert_may_store(context_, heights);
    RETURN_IF_ERROR(blocks_.install(temporary, heights));
    context_.apply_policy();
    context_.close_blocks();
    if (!rest().empty()) return {};

    if (need_.is_loss()) ++context_.status.counters.files_repaired;
    // Tampering may reach further down than this file.
    ASSIGN_OR_RETURN(below, blocks_.read_last({next_.height, next_.height}, 0));
    const auto head = head_of(below.blocks, {next_.height, next_.height});
    if (below.blocks.empty() || (head && head->hash == next_.hash)) return {};
    return blocks_.inspect(next_.height);
  }

  Context& context_;
  storage::BlockStore& blocks_;
  Peers& peers_;
  const Need& need_;
  Outcome failure_ = Outcome::lost;  // what it means if nothing can be stored

  ChainHead next_;                    // the block that the walk needs next
  std::deque<SharedBytes> gathered_;  // the blocks above it
  std::uint64_t bytes_ = 0;
  NodeId source_;  // the peer that has helped last
};

}  // namespace

Task<Outcome> fill_blocks(Context& context, Peers& peers, const Need& need) {
  BlockFiller filler(context, peers, need);
  co_return co_await filler.run();
}

}  // namespace paxledger::upkeep
