#include "disk/history/audit.hpp"

#include <algorithm>
#include <tuple>

#include "base/try.hpp"
#include "core/kv/commands/outcome.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::history {

void add_to_digest(Digest& digest, const Table& table, Height first, Height last) {
  std::vector<KeyChange> changes;
  for (const BlockPage& page : table.pages()) {
    for (const BlockSummary& block : page.blocks()) {
      if (block.height < first || block.height > last) continue;
      std::string bytes;
      append_le(bytes, block.time.microseconds());
      append_le(bytes, block.hash);
      append_le(bytes, block.revision.value());
      append_sized(bytes, block.outcomes);
      changes.clear();
      const std::size_t end = table.count_through(block.revision);
      for (auto i = table.count_through(kv::revision_before(block.outcomes)); i < end; ++i)
        changes.push_back(table.changes()[i]);
      std::ranges::sort(changes, {},
                        [](const KeyChange& each) { return std::tie(each.revision, each.key); });
      for (const auto& [key, revision, deleted, previous, created, version] : changes) {
        append_sized(bytes, key);
        bytes += static_cast<char>(deleted);
        for (const auto number : {revision.value(), previous.value(), created.value(), version})
          append_le(bytes, number);
      }
      digest = ledger::tagged_sha256("paxledger/history/1", {digest.view(), bytes});
    }
  }
}

Result<bool> SegmentAudit::advance(Reader& reader) {
  const Store& store = reader.store();
  if (next_ > last_) return true;
  if (next_ < store.first() || last_ > store.last()) {
    return Error{ErrorCode::pruned, "this node lacks the history of these blocks"};
  }
  std::size_t part = store.part_count() - 1;
  while (store.span(part).first > next_) --part;
  if (!store.is_segment(part)) {
    add_to_digest(digest, store.table(), next_, last_);
    return true;
  }
  const auto load = [&]() -> Result<Table> {
    ASSIGN_OR_RETURN(segment, store.segment(part));
    return segment.load_checked();
  };
  const auto table = load();
  if (!table && table.error().code != ErrorCode::damaged) return table.error();
  if (!table) {
    problems.push_back(table.error().message);
    return true;
  }
  add_to_digest(digest, *table, next_, last_);
  next_ = store.span(part).last.next();
  return next_ > last_;
}

bool BaseAudit::advance(Reader& reader) {
  constexpr std::size_t kPagesPerTurn = 64;
  Base* const base = reader.store().base();
  for (std::size_t left = kPagesPerTurn; left > 0; --left) {
    if (base == nullptr || next_page_ >= base->page_count() || !problems.empty()) return true;
    const auto page = base->page(next_page_++);
    if (!page) problems.push_back(page.error().message);
    for (ByteReader in(page ? *page : ""); !in.empty() && problems.empty();) {
      const kv::Entry entry = kv::read_entry(in);
      const auto present = present_.tree.find(entry.key);
      if (present && present->revision == entry.revision && *present != entry) {
        problems.push_back("the base has another value of \"" + printable(entry.key) +
                           "\" than the state");
      }
    }
  }
  return false;
}

}  // namespace paxledger::history
