#include "disk/upkeep/repair/value_rescue.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "core/ledger/block.hpp"
#include "disk/upkeep/repair/index_filler.hpp"

namespace paxledger::upkeep {
namespace {

// The summary points into the page.
std::optional<history::BlockSummary> summary_with(const std::vector<history::BlockPage>& pages,
                                                  Revision revision) {
  for (const history::BlockPage& page : pages) {
    if (page.span.revision < revision) continue;
    for (const history::BlockSummary& block : page.blocks()) {
      if (block.revision >= revision) return block;
    }
  }
  return std::nullopt;
}

// Returns the hash of the block, if it is valid and is the one that the summary describes.
std::optional<Digest> hash_if_described(const SharedBytes& bytes,
                                        const history::BlockSummary& summary) {
  const auto block = ledger::decode_block(bytes);
  if (!block || block->header.height != summary.height) return std::nullopt;
  if (history::short_hash(block->hash) != summary.hash) return std::nullopt;
  return block->hash;
}

}  // namespace

Task<OldValues::Value> ValueRescue::find(const std::string& key, Revision revision) {
  CO_RETURN_IF_ERROR(co_await find_index(revision));
  const Index* const index = known_index(revision);
  if (index == nullptr) co_return OldValues::Value();
  const auto summary = summary_with(index->pages, revision);
  if (!summary) co_return OldValues::Value();
  if (!block_ || block_->height != summary->height) {
    CO_RETURN_IF_ERROR(co_await find_block(*summary));
  }
  if (!block_) co_return OldValues::Value();

  auto opened = history::OpenBlock::open(*summary, block_->bytes);
  if (!opened) co_return OldValues::Value();
  const auto described = opened->describe({.key = key, .revision = revision});
  if (!described) co_return OldValues::Value();
  OldValues::Value value;
  const bool is_confirmed = index->is_confirmed && block_->is_confirmed;
  value.state = is_confirmed ? OldValues::State::confirmed : OldValues::State::unconfirmed;
  value.lease = described->change.lease;
  value.bytes = described->change.value->view();
  co_return value;
}

Result<bool> ValueRescue::holds_part(Revision revision) {
  if (own_part(revision)) return true;
  const HeightRange heights = possible_heights(revision);
  if (heights.empty()) return false;
  ASSIGN_OR_RETURN(stored, context_.blocks.read_last(heights, 0));
  if (!stored.blocks.empty()) return true;
  ASSIGN_OR_RETURN(spare, context_.read_last_spare(heights, 0));
  return !spare.blocks.empty();
}

// --- the index -----------------------------------------------------------------------------------

// Returns the part of the node's own index that has this revision, unless that is a hole.
std::optional<std::size_t> ValueRescue::own_part(Revision revision) const {
  const history::Store& history = context_.history;
  for (std::size_t part = 0; part < history.part_count(); ++part) {
    const history::Span& span = history.span(part);
    if (revision <= span.before || revision > span.revision) continue;
    const bool is_whole = !history.is_segment(part) ||
                          history.header(part).state == history::SegmentHeader::State::whole;
    if (is_whole) return part;
  }
  return std::nullopt;
}

// The revisions at the ends of each known span tell on which side of it the block lies.
HeightRange ValueRescue::possible_heights(Revision revision) const {
  HeightRange heights{Height(1), context_.history.last()};
  const auto narrow = [&](const history::Span& span) {
    heights = heights.from(revision > span.revision ? span.last.next() : Height(1));
    if (revision <= span.before) heights.last = std::min(heights.last, height_below(span.first));
  };
  for (std::size_t part = 0; part < context_.history.part_count(); ++part) {
    narrow(context_.history.span(part));
  }
  for (const auto& [last, index] : indexes_) narrow(index.span);
  return heights;
}

const ValueRescue::Index* ValueRescue::known_index(Revision revision) const {
  const auto found = indexes_.lower_bound(revision);
  if (found == indexes_.end() || found->second.span.before >= revision) return nullptr;
  return &found->second;
}

void ValueRescue::remember(const history::Table& table, bool is_confirmed) {
  if (table.span().revision == table.span().before) return;
  if (index_bytes_ > 64 * context_.options.message_bytes) {
    indexes_.clear();
    index_bytes_ = 0;
  }
  for (const history::BlockPage& page : table.pages()) index_bytes_ += page.bytes.size();
  indexes_.insert_or_assign(table.span().revision,
                            Index{table.span(), table.pages(), is_confirmed});
}

// Makes the index known, unless no node supplies it. Peers offer the highest segment of a range, so
// the search goes downwards.
Task<> ValueRescue::find_index(Revision revision) {
  history::Store& history = context_.history;
  if (const auto part = own_part(revision); part && known_index(revision) == nullptr) {
    const auto table = history.load(history.span(*part).heights());
    if (!table && table.error().code != ErrorCode::damaged) co_return table.error();
    if (table)
      remember(*table, !history.is_segment(*part) || !history.header(*part).is_unconfirmed);
  }

  HeightRange heights = possible_heights(revision);
  while (known_index(revision) == nullptr && !heights.empty() &&
         !lacking_indexes_.contains(heights)) {
    CO_ASSIGN_OR_RETURN(fetched, co_await download_index(context_, peers_, heights));
    if (!fetched.table) {
      if (fetched.failure == Outcome::waiting) has_missed_answer_ = true;
      lacking_indexes_.insert(heights);
      break;
    }
    remember(*fetched.table, fetched.is_confirmed);
    if (fetched.table->span().revision < revision) break;
    heights.last = height_below(fetched.table->span().first);
  }
  co_return {};
}

// --- the block -----------------------------------------------------------------------------------

// Sets block_, or resets it. The short hash in the index does not resist forgery, so only the chain
// or a majority confirms a block.
Task<> ValueRescue::find_block(history::BlockSummary summary) {
  const Height height = summary.height;
  const HeightRange heights{height, height};
  block_.reset();
  if (lacking_blocks_.contains(height)) co_return {};
  const auto own = context_.blocks.read(height, 0);
  if (!own && own.error().code == ErrorCode::io) co_return own.error();
  if (own && !own->empty() && hash_if_described(own->front(), summary)) {
    block_ = Block{height, own->front(), true};
    co_return {};
  }

  const std::vector<NodeId> nodes = peers_.reachable();
  const Message question = AskBlocks{heights, 0};
  CO_ASSIGN_OR_RETURN(answers, co_await peers_.ask<OldBlocks>(nodes, question));
  CO_ASSIGN_OR_RETURN(spare, context_.read_last_spare(heights, 0));
  std::vector<SharedBytes> copies = std::move(spare.blocks);
  for (const auto& [node, answer] : answers) {
    if (!answer.blocks.empty()) copies.push_back(answer.blocks.back());
  }
  CO_ASSIGN_OR_RETURN(trusted, context_.blocks.trusted_hash(height));
  for (const SharedBytes& copy : copies) {
    const auto hash = hash_if_described(copy, summary);
    if (!hash || (trusted && *hash != *trusted)) continue;
    const auto witnesses = static_cast<std::size_t>(std::ranges::count(copies, copy));
    const bool is_confirmed = trusted || witnesses >= context_.situation.quorum;
    if (!block_ || is_confirmed) block_ = Block{height, copy, is_confirmed};
  }
  if (block_) co_return {};
  lacking_blocks_.insert(height);
  if (answers.size() < peers_.all().size() || !context_.has_surveyed_detached) {
    has_missed_answer_ = true;
  }
  co_return {};
}

}  // namespace paxledger::upkeep
