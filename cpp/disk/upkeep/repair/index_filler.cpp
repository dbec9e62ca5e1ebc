#include "disk/upkeep/repair/index_filler.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/engine/state/applied_state.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/kv/user.hpp"
#include "core/ledger/sha256.hpp"
#include "disk/storage/disk/height_files.hpp"
#include "disk/storage/recovery/quarantine.hpp"
#include "disk/upkeep/safety.hpp"

namespace paxledger::upkeep {
namespace {

// Does nothing if the blocks were pruned since the work began.
Result<void> install_index(Context& context, const Need& need, const history::Table& table,
                           bool is_confirmed) {
  history::Store& history = context.history;
  const HeightRange heights = table.span().heights();
  if (heights.first < std::max(context.blocks.first(), context.situation.mark.first)) return {};

  invariant(is_confirmed || need.cause != Need::Cause::confirmation,
            "an unconfirmed copy replaces no segment that can be read");
  if (need.is_loss()) {
    // Keep the damaged file as evidence, if there is one and there is room.
    const std::string name = storage::height_name(heights.first, history::kSegmentSuffix);
    (void)storage::copy_to_quarantine(context.disk, history.directory(), name,
                                      context.paths.quarantine());
  }
  assert_may_store(context, heights);
  RETURN_IF_ERROR(history.install(table, is_confirmed));
  context.close_blocks();
  if (need.is_loss() && heights.first == need.heights.first) {
    ++context.status.counters.files_repaired;
  }
  // What a long absent node has below the hole may be of a chain that the majority has left.
  if (const std::size_t part = history.part_at(heights.first); part > 0) {
    context.drop_if_of_other_chain(part - 1);
  }
  return {};
}

// Applies blocks to an empty state, and records those of a range.
class Derivation {
 public:
  Derivation(ClusterId cluster, HeightRange heights, std::size_t table_changes)
      : state_(cluster), heights_(heights), table_changes_(table_changes) {
    state_.keep_recent_changes(0);
  }

  [[nodiscard]] Height next() const { return state_.height().next(); }

  // Returns a table once it is full or has the last block, and leaves the other blocks out then.
  Result<std::optional<history::Table>> apply(const std::vector<SharedBytes>& blocks) {
    if (blocks.empty()) return Error{ErrorCode::damaged, "blocks are missing"};
    for (const SharedBytes& bytes : blocks) {
      const Revision before = state_.store().revision();
      ASSIGN_OR_RETURN(block, ledger::decode_block(bytes));
      ASSIGN_OR_RETURN(applied, state_.apply_block(block));
      state_.drop_trees_below(Height(UINT64_MAX));
      const Height height = state_.height();
      if (height < heights_.first) continue;
      if (!table_) table_.emplace(history::Span{height, height_below(height), before, before});
      table_->add(std::move(applied.record));
      if (height == heights_.last || table_->is_full(table_changes_)) {
        return std::exchange(table_, std::nullopt);
      }
    }
    return std::optional<history::Table>();
  }

 private:
  engine::AppliedState state_;
  HeightRange heights_;
  std::size_t table_changes_;
  std::optional<history::Table> table_;
};

// Whether the block has this time and hash, and wrote what the table says.
bool matches_block(const history::Table& table, const history::BlockSummary& summary,
                   const SharedBytes& bytes) {
  const auto block = ledger::decode_block(bytes);
  if (!block) return true;  // That is not the fault of the index.
  auto opened = history::OpenBlock::open(summary, bytes);
  if (!opened || summary.hash != history::short_hash(block->hash) ||
      summary.time != block->header.proposal.timestamp) {
    return false;
  }
  const std::size_t end = table.count_through(summary.revision);
  for (std::size_t index = table.count_through(opened->before()); index < end; ++index) {
    const kv::KeyChange change = table.changes()[index];
    if (!kv::is_system_key(change.key) && !opened->describe(change)) return false;
  }
  return true;
}

class IndexFetcher {
 public:
  IndexFetcher(Context& context, Peers& peers, HeightRange heights, bool needs_majority)
      : context_(context), peers_(peers), needs_majority_(needs_majority), heights_(heights) {}

  Task<FetchedIndex> run() {
    CO_ASSIGN_OR_RETURN(offers, co_await agree_on_heights());
    if (offers.empty()) {
      FetchedIndex nothing;
      if (answered_ == peers_.all().size()) nothing.failure = Outcome::lost;
      co_return nothing;
    }

    std::map<std::string, Version> versions;
    for (const auto& [node, offer] : offers) {
      Version& version = versions[offer.digest];
      version.digest = offer.digest;
      version.holders.push_back(node);
      if (offer.is_confirmed) ++version.witnesses;
    }
    for (const auto& [digest, version] : versions) {
      if (version.witnesses < context_.situation.quorum) continue;
      for (const auto& [node, offer] : offers) {
        if (offer.digest != digest) accuse(node, "differs from that of the majority");
      }
      CO_ASSIGN_OR_RETURN(table, co_await download(version));
      co_return FetchedIndex{std::move(table), true};
    }
    if (needs_majority_ && versions.size() == 1) co_return FetchedIndex();
    co_return co_await take_from_minority(versions);
  }

 private:
  using Offers = std::map<NodeId, IndexPiece>;
  // The peers that have the same index for heights_.
  struct Version {
    std::string digest;
    std::vector<NodeId> holders;
    std::size_t witnesses = 0;
  };

  void accuse(NodeId node, const std::string& what) {
    peers_.accuse(node, "its index of the blocks " + heights_.text() + " " + what);
  }

  // Segments end at different heights on each node. This narrows heights_ to the highest blocks
  // that some peer has, and that each such peer has in one segment.
  Task<Offers> agree_on_heights() {
    Offers offers;
    for (int round = 0; round < 2; ++round) {
      const std::vector<NodeId> nodes = peers_.reachable();
      const Message question = AskIndex{heights_};
      CO_ASSIGN_OR_RETURN(answers, co_await peers_.ask<IndexPiece>(nodes, question));
      answered_ = answers.size();
      offers = std::move(answers);
      std::erase_if(offers, [this](const auto& each) {
        const HeightRange offered = each.second.heights;
        return offered.empty() || offered.within(heights_) != offered;
      });
      if (offers.empty()) break;

      Height last;
      for (const auto& [node, offer] : offers) last = std::max(last, offer.heights.last);
      heights_.last = last;
      for (const auto& [node, offer] : offers) {
        // A peer that lacks the highest blocks can still be a witness for the lower ones.
        const bool has_last = offer.heights.last == last;
        heights_ = heights_.from(has_last ? offer.heights.first : offer.heights.last.next());
      }
      std::erase_if(offers, [last](const auto& each) { return each.second.heights.last != last; });
      const auto is_wider = [this](const auto& each) { return each.second.heights != heights_; };
      if (std::erase_if(offers, is_wider) == 0) break;
      answered_ = 0;
    }
    co_return offers;
  }

  // Without a majority, only the blocks can refute a version.
  Task<FetchedIndex> take_from_minority(const std::map<std::string, Version>& versions) {
    std::optional<history::Table> chosen;
    std::vector<NodeId> holders;
    bool is_disputed = false;
    for (const auto& [digest, version] : versions) {
      CO_ASSIGN_OR_RETURN(table, co_await download(version));
      if (!table && !is_refuted_) co_return FetchedIndex();
      if (!table) continue;
      CO_ASSIGN_OR_RETURN(matches, co_await matches_blocks(*table));
      if (!matches) {
        for (const NodeId node : version.holders) accuse(node, "does not match the blocks");
        continue;
      }
      is_disputed = chosen.has_value();
      chosen = std::move(table);
      holders.insert(holders.end(), version.holders.begin(), version.holders.end());
    }
    if (is_disputed) {
      for (const NodeId node : holders)
        accuse(node, "differs from another one, and no majority decides");
    }
    if (is_disputed || needs_majority_) co_return FetchedIndex();
    co_return FetchedIndex{std::move(chosen), false};
  }

  Task<bool> matches_blocks(const history::Table& table) {
    std::size_t bytes = 0;
    Instant began = context_.host.now();
    for (const history::BlockPage& page : table.pages()) {
      const std::vector<history::BlockSummary> summaries = page.blocks();
      for (const history::BlockSummary& summary : summaries) {
        const auto block = context_.blocks.read(summary.height, 0);
        if (!block && block.error().code == ErrorCode::io) co_return block.error();
        if (!block || block->empty()) continue;
        if (!matches_block(table, summary, block->front())) co_return false;
        bytes += block->front().size();
        if (bytes < context_.options.message_bytes) continue;
        const Duration pause = context_.repair_pause(began);
        co_await context_.rest(Lane::repair, pause);
        bytes = 0;
        began = context_.host.now();
      }
    }
    co_return true;
  }

  // Gives nothing if no holder sends a valid segment with the digest. is_refuted_ tells why.
  Task<std::optional<history::Table>> download(const Version& version) {
    is_refuted_ = true;
    for (const NodeId node : version.holders) {
      const auto bytes = co_await download_from(node, version.digest);
      if (!bytes) {
        is_refuted_ = false;
        continue;
      }
      const auto decode = [&]() -> std::optional<history::Table> {
        const Digest digest = ledger::sha256({*bytes});
        if (digest.view() != version.digest) return std::nullopt;
        auto decoded = history::Segment::decode(*bytes, heights_.first);
        if (!decoded || decoded->span().heights() != heights_) return std::nullopt;
        return std::move(*decoded);
      };
      auto table = co_await context_.run(Lane::repair, decode);
      if (table) co_return table;
      accuse(node, "is malformed");
    }
    co_return std::optional<history::Table>();
  }

  // Errors: timeout, also if the peer no longer has this index.
  Task<std::string> download_from(NodeId node, const std::string& digest) {
    // A segment has a few megabytes, unless one command has deleted millions of keys.
    constexpr std::size_t kSegmentBytesMax = std::size_t{1} << 30;
    constexpr int kMissesMax = 3;
    const std::vector<NodeId> one(1, node);
    std::string bytes;
    for (int misses = 0; misses < kMissesMax;) {
      const Instant began = context_.host.now();
      const Message question = AskIndex{heights_, bytes.size(), context_.options.message_bytes};
      CO_ASSIGN_OR_RETURN(answers, co_await peers_.ask<IndexPiece>(one, question));
      misses = answers.empty() ? misses + 1 : 0;
      if (answers.empty()) continue;
      const IndexPiece& piece = answers.at(node);
      if (piece.digest != digest) break;
      bytes += piece.bytes;
      if (piece.bytes.empty() || bytes.size() >= piece.size || piece.size > kSegmentBytesMax)
        co_return bytes;
      const Duration pause = context_.repair_pause(began);
      if (pause > Duration(0)) co_await context_.rest(Lane::repair, pause);
    }
    co_return Error{ErrorCode::timeout, "the peer does not send the index"};
  }

  Context& context_;
  Peers& peers_;
  bool needs_majority_;
  HeightRange heights_;       // of the segment that is fetched
  std::size_t answered_ = 0;  // peers, at the last question to all
  bool is_refuted_ = false;   // All holders in the last download() sent wrong bytes.
};

Task<Outcome> derive_index(Context& context, const Need& need) {
  context.info("derives the history of the blocks " + need.heights.text());
  Derivation derivation(context.blocks.place().cluster, need.heights,
                        context.history.table_changes());
  while (derivation.next() <= need.heights.last) {
    const std::size_t bytes = 4 * context.options.message_bytes;
    CO_ASSIGN_OR_RETURN(blocks, context.blocks.read(derivation.next(), bytes));
    const auto apply = [&] { return derivation.apply(blocks); };
    const auto table = co_await context.run(Lane::repair, apply);
    if (!table) {
      // The checksum was right and the hash is not. Either side of the link may be wrong.
      CO_RETURN_IF_ERROR(context.blocks.inspect(derivation.next()));
      CO_RETURN_IF_ERROR(context.blocks.inspect(height_below(derivation.next())));
      co_return table.error();
    }
    if (*table) CO_RETURN_IF_ERROR(install_index(context, need, **table, true));
  }
  co_return Outcome::progress;
}

Task<Outcome> fetch_index(Context& context, Peers& peers, const Need& need, bool needs_majority) {
  IndexFetcher fetcher(context, peers, need.heights, needs_majority);
  CO_ASSIGN_OR_RETURN(fetched, co_await fetcher.run());
  if (!fetched.table) co_return fetched.failure;
  CO_RETURN_IF_ERROR(install_index(context, need, *fetched.table, fetched.is_confirmed));
  co_return Outcome::progress;
}

}  // namespace

Task<Outcome> fill_index(Context& context, Peers& peers, const Need& need) {
  if (!can_derive(context, need.heights.last)) {
    const bool needs_majority = need.cause == Need::Cause::confirmation;
    co_return co_await fetch_index(context, peers, need, needs_majority);
  }
  // A derivation would apply the whole ledger, which the snapshot has just spared the node.
  constexpr int kFetchesMax = 3;
  for (int fetches = 0; need.is_missed && fetches < kFetchesMax; ++fetches) {
    if (peers.reachable().size() < context.situation.quorum) break;
    CO_ASSIGN_OR_RETURN(outcome, co_await fetch_index(context, peers, need, true));
    if (outcome == Outcome::progress) co_return outcome;
  }
  // A pruning may have come meanwhile.
  if (!can_derive(context, need.heights.last)) co_return Outcome::waiting;
  context.derives_index = true;
  auto outcome = co_await derive_index(context, need);
  context.derives_index = false;
  co_return outcome;
}

Task<FetchedIndex> download_index(Context& context, Peers& peers, HeightRange heights) {
  IndexFetcher fetcher(context, peers, heights, /*needs_majority=*/false);
  co_return co_await fetcher.run();
}

}  // namespace paxledger::upkeep
