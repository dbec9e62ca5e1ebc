#include "tools/cli/history/block_search.hpp"

#include <algorithm>

#include "base/try.hpp"
#include "client/history/block_reader.hpp"

namespace paxledger::cli {
namespace {

// Tells whether nothing in this block is later than the moment.
Result<bool> is_before(client::Client& client, const client::CallOptions& call, Height height,
                       const kv::Moment& moment) {
  bool is_earlier = false;
  const auto judge = [&](const ledger::Block& block,
                         const client::Outcomes& /*outcomes*/) -> Result<void> {
    is_earlier = block.header.proposal.timestamp <= *moment.time;
    return {};
  };
  if (moment.time) {
    RETURN_IF_ERROR(client::read_blocks(client, call, height, height, judge));
    return is_earlier;
  }
  ASSIGN_OR_RETURN(page, client.chain(height, call).get());
  if (!page.outcomes || page.outcomes->empty() || page.outcomes->front().empty()) {
    return Error{ErrorCode::pruned, "the node does not know the revisions of block " +
                                        std::to_string(height.value()) + "; name a time instead"};
  }
  const std::string_view encoded = page.outcomes->front().view();
  ASSIGN_OR_RETURN(outcomes, kv::decode_outcomes(encoded));
  return kv::revision_before(encoded) < *moment.revision &&
         std::ranges::all_of(outcomes, [&](const kv::Outcome& outcome) {
           return outcome.revision <= *moment.revision;
         });
}

}  // namespace

Result<Height> first_block_after(client::Client& client, const client::CallOptions& call,
                                 const kv::Moment& moment, Height first, Height last) {
  Height low = first;
  Height high = last.next();
  while (low < high) {
    const Height middle((low.value() + high.value()) / 2);
    ASSIGN_OR_RETURN(is_earlier, is_before(client, call, middle, moment));
    if (is_earlier) {
      low = middle.next();
    } else {
      high = middle;
    }
  }
  return low;
}

}  // namespace paxledger::cli
