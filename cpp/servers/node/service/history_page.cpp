#include "servers/node/service/history_page.hpp"

#include "base/try.hpp"
#include "core/kv/runs/message_plan.hpp"
#include "disk/history/reader.hpp"
#include "disk/upkeep/upkeep.hpp"

namespace paxledger::node {
namespace {

Result<HistoryPage> page_of_messages(const Result<SharedBytes>& page, const HistoryRead& asked) {
  if (!page) return page.error();
  return HistoryPage(kv::CommandResult{ErrorCode::ok, asked.revision, *page});
}

Result<HistoryPage> ask_reader(history::Reader& reader, const HistoryRead& asked) {
  if (const auto* const long_read = std::get_if<LongRead>(&asked.query))
    return (*long_read)(reader);
  if (const auto* const watch = std::get_if<kv::ChangeQuery>(&asked.query)) {
    ASSIGN_OR_RETURN(changes, reader.follow(*watch, asked.revision));
    return HistoryPage(std::move(changes));
  }
  if (const auto* const messages = std::get_if<MessageRead>(&asked.query))
    return page_of_messages(reader.follow_messages(*messages->plan), asked);
  history::Present present{asked.revision, {}};
  if (ByteReader in(asked.entry.view()); !in.empty()) present.entry = kv::read_entry(in);
  ASSIGN_OR_RETURN(page, reader.answer(std::get<kv::PastQuery>(asked.query), present));
  return HistoryPage(std::move(page));
}

}  // namespace

Result<SharedBytes> MessageBlocks::read(upkeep::Upkeep& upkeep, Height height) {
  constexpr std::size_t kAheadBytes = std::size_t{64} << 10;
  if (height < first_ || height >= first_.plus(blocks_.size())) {
    const bool are_small = !blocks_.empty() && blocks_.front().size() < kAheadBytes / 4;
    auto blocks = upkeep.read_blocks(height, are_small ? kAheadBytes : 0);
    // Even `pruned` passes: the next plan knows that the message was carried or dropped, or
    // another node has the block.
    if (!blocks || blocks->empty()) {
      const std::string cause = blocks ? "it is not written yet" : blocks.error().message;
      return Error{ErrorCode::repairing, "this node cannot read the messages in block " +
                                             std::to_string(height.value()) + ": " + cause};
    }
    first_ = height;
    blocks_ = std::move(*blocks);
  }
  return blocks_[height.value() - first_.value()].slice(ledger::kHeaderBytes);
}

Result<HistoryPage> read_history_page(upkeep::Upkeep& upkeep, MessageBlocks& blocks,
                                      const HistoryRead& asked) {
  const auto* const messages = std::get_if<MessageRead>(&asked.query);
  if (messages != nullptr && messages->has_runs) {
    const auto read_ops = [&](Height height) { return blocks.read(upkeep, height); };
    return page_of_messages(messages->plan->load(read_ops), asked);
  }
  HistoryPage page;
  const auto read = [&](history::Reader& reader) -> Result<void> {
    ASSIGN_OR_RETURN(found, ask_reader(reader, asked));
    page = std::move(found);
    return {};
  };
  RETURN_IF_ERROR(upkeep.read_history(asked.revision, read));
  return page;
}

}  // namespace paxledger::node
