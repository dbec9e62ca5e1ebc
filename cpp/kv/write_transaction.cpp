#include "kv/write_transaction.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/state_keys.hpp"
#include "ledger/sha256.hpp"

namespace paxledger::kv {

CommandResult Keyspace::read(std::string_view key) const {
  const auto entry = tree.find(key);
  if (!entry) return {ErrorCode::not_found, {}, {}};
  return {ErrorCode::ok, entry->revision, tree.share_value(*entry)};
}

void Keyspace::remove_oldest(std::string_view prefix) {
  const auto oldest = tree.seek(prefix).next();
  if (oldest && oldest->key.starts_with(prefix)) tree.remove(std::string(oldest->key));
}

void Change::undo(Tree& tree) const {
  if (before.get() == nullptr) {
    tree.remove(after->entry().key);
  } else {
    tree.graft(before);
  }
}

Revision WriteTransaction::take_revision() {
  if (changes_->empty()) space_->revision = space_->revision.next();
  return space_->revision;
}

Revision WriteTransaction::put(std::string_view key, std::string_view value) {
  const Revision revision = take_revision();
  auto [before, after] = space_->tree.write(key, value, revision);
  if (before.get() == nullptr) ++space_->keys;
  changes_->push_back({std::move(before), std::move(after), revision});
  return revision;
}

std::uint64_t WriteTransaction::record_removal(NodePointer removed) {
  if (removed.get() == nullptr) return 0;
  const std::uint64_t count = removed->totals().keys;
  space_->keys -= count;
  const Revision revision = take_revision();
  changes_->push_back({std::move(removed), {}, revision});
  return count;
}

std::uint64_t WriteTransaction::remove(const Keys& keys) {
  if (!keys.to) return record_removal(space_->tree.remove(keys.from));
  std::uint64_t count = 0;
  for (const KeyRange& part : keys.range().visible_parts()) {
    count += record_removal(space_->tree.cut(part));
  }
  return count;
}

void WriteTransaction::roll_back() {
  for (; !changes_->empty(); changes_->pop_back()) changes_->back().undo(space_->tree);
  space_->revision = began_at_;
  space_->keys = keys_;
}

void WriteTransaction::keep_receipt(std::string_view key, std::string_view value) {
  const Revision revision = space_->revision;
  const Receipt receipt{space_->timestamp, space_->height, ledger::sha256({value}),
                        std::string(key)};
  space_->tree.put({numbered_key(kReceiptPrefix, revision.value()), encode_receipt(receipt)});
  if (++space_->receipts > kReceiptsMax) space_->remove_oldest(kReceiptPrefix);
}

Revision WriteTransaction::skip_to(Revision revision) {
  return space_->revision = std::max(space_->revision, revision);
}

}  // namespace paxledger::kv
