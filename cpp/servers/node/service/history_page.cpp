#include "servers/node/service/history_page.hpp"

#include "base/try.hpp"
#include "disk/history/reader.hpp"
#include "disk/upkeep/upkeep.hpp"

namespace paxledger::node {
namespace {

Result<HistoryPage> ask_reader(history::Reader& reader, const HistoryRead& asked) {
  if (const auto* const long_read = std::get_if<LongRead>(&asked.query))
    return (*long_read)(reader);
  if (const auto* const watch = std::get_if<kv::ChangeQuery>(&asked.query)) {
    ASSIGN_OR_RETURN(changes, reader.follow(*watch, asked.revision));
    return HistoryPage(std::move(changes));
  }
  history::Present present{asked.revision, {}};
  if (ByteReader in(asked.entry.view()); !in.empty()) present.entry = kv::read_entry(in);
  ASSIGN_OR_RETURN(page, reader.answer(std::get<kv::PastQuery>(asked.query), present));
  return HistoryPage(std::move(page));
}

}  // namespace

Result<HistoryPage> read_history_page(upkeep::Upkeep& upkeep, const HistoryRead& asked) {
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
