#include "disk/upkeep/peers/answerer.hpp"

#include "base/try.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::upkeep {
namespace {

// Returns the index of these heights, which are of one part, as the bytes of a segment. A whole
// file is sent as it is; the receiver checks it thoroughly.
Result<std::string> index_bytes(Context& context, HeightRange heights) {
  history::Store& history = context.history;
  const std::size_t part = history.part_at(heights.last);
  const bool is_file = part + 1 < history.part_count() && heights == history.span(part).heights() &&
                       history.header(part).state == history::SegmentHeader::State::whole;
  if (is_file) {
    auto stored = history::Segment::read_stored(context.disk, history.directory(), heights.first);
    if (stored && stored->span.heights() == heights) return std::move(stored->bytes);
  }
  ASSIGN_OR_RETURN(table, history.load(heights));
  return history::segment_bytes(table);
}

}  // namespace

Message Answerer::answer(NodeId from, const Message& question) {
  Result<Message> answer = Message(Unable());
  if (const auto* const for_blocks = std::get_if<AskBlocks>(&question)) {
    answer = blocks(*for_blocks);
  } else if (const auto* const for_index = std::get_if<AskIndex>(&question)) {
    answer = index(from, *for_index);
  } else if (const auto* const for_values = std::get_if<AskValues>(&question)) {
    answer = values(*for_values);
  }
  if (!answer) return Unable();
  return std::move(*answer);
}

void Answerer::drop_unused() {
  const Instant now = context_.host.now();
  std::erase_if(offers_, [now](const auto& each) { return each.second.expires < now; });
}

// Blocks and the index are given also below the prune mark, since the base of a peer may need them.
Result<Message> Answerer::blocks(const AskBlocks& question) {
  const HeightRange heights = question.heights;
  const std::size_t bytes_max = std::min(question.bytes_max, context_.options.message_bytes);
  ASSIGN_OR_RETURN(run, context_.blocks.read_last(heights, bytes_max));
  const HeightRange above = heights.from(run.heights().last.next());
  ASSIGN_OR_RETURN(higher, context_.read_last_spare(above, bytes_max));
  if (!higher.blocks.empty()) run = std::move(higher);
  if (run.blocks.empty() && !context_.has_surveyed_detached) return Message(Unable());
  return Message(OldBlocks{run.first, std::move(run.blocks)});
}

Result<Answerer::Offer> Answerer::make_offer(HeightRange heights) {
  history::Store& history = context_.history;
  heights = heights.within({history.first(), history.last()});
  while (!heights.empty()) {
    const std::size_t part = history.part_at(heights.last);
    const HeightRange own = heights.within(history.span(part).heights());
    auto bytes = index_bytes(context_, own);
    if (!bytes && bytes.error().code != ErrorCode::damaged) return bytes.error();
    if (!bytes) {
      heights.last = height_below(own.first);
      continue;
    }
    Offer offer{.bytes = std::move(*bytes)};
    offer.head = {
        .heights = own,
        .is_confirmed = part + 1 == history.part_count() || !history.header(part).is_unconfirmed,
        .size = offer.bytes.size(),
        .digest = std::string(ledger::sha256({offer.bytes}).view())};
    return offer;
  }
  return Offer();
}

Result<Message> Answerer::index(NodeId from, const AskIndex& question) {
  constexpr int kTicksKept = 10;
  Offer& offer = offers_[from];
  if (question.bytes_max == 0 || offer.head.heights != question.heights) {
    ASSIGN_OR_RETURN(made, make_offer(question.heights));
    offer = std::move(made);
  }
  offer.expires = context_.after_ticks(kTicksKept);
  IndexPiece piece = offer.head;
  piece.bytes = offer.bytes.substr(std::min(question.offset, offer.bytes.size()),
                                   std::min(question.bytes_max, context_.options.message_bytes));
  return Message(std::move(piece));
}

Result<OldValues::Value> Answerer::value(history::Reader& reader, Height base,
                                         const AskValues::Put& put) {
  using State = OldValues::State;
  const history::Store& history = context_.history;
  const history::BaseDoubts& doubts = history.base_doubts();
  if (put.revision > history.table().span().revision) {
    return Error{ErrorCode::repairing, "this node has not applied that revision"};
  }
  reader.forget_unconfirmed();
  const auto found =
      reader.describe_previous({.key = put.key, .previous = put.revision, .version = 1});
  if (found) {
    return OldValues::Value{reader.has_used_unconfirmed() ? State::unconfirmed : State::confirmed,
                            found->lease, std::string(found->value->view())};
  }
  const ErrorCode code = found.error().code;
  if (code != ErrorCode::pruned && code != ErrorCode::damaged) return found.error();
  if (code == ErrorCode::damaged || history.is_base_damaged() || doubts.has_lost_values ||
      std::max(history.known_first(), context_.first_to_keep()) < history.first()) {
    return OldValues::Value{State::in_hole};
  }
  const bool would_know = history.base() != nullptr && !doubts.is_incomplete &&
                          history.base_height() <= base &&
                          history.base_height().next() == reader.first_block();
  return OldValues::Value{would_know ? State::pruned : State::unknown};
}

Result<Message> Answerer::values(const AskValues& question) {
  if (question.base.next() < context_.situation.mark.first) {
    return Error{ErrorCode::pruned, "the peer has not applied the last prune yet"};
  }
  history::Reader reader = context_.reader();
  OldValues answer;
  std::size_t bytes = 0;
  for (const AskValues::Put& put : question.puts) {
    if (bytes >= context_.options.message_bytes || reader.has_read_enough()) break;
    ASSIGN_OR_RETURN(found, value(reader, question.base, put));
    bytes += found.bytes.size();
    answer.values.push_back(std::move(found));
  }
  context_.finish(reader);
  return Message(std::move(answer));
}

}  // namespace paxledger::upkeep
