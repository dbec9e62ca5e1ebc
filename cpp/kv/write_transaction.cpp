#include "kv/write_transaction.hpp"

#include <algorithm>
#include <string>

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

Revision WriteTransaction::record(std::string_view key, std::optional<std::string_view> value) {
  if (changes_->empty()) space_->revision = space_->revision.next();
  changes_->push_back({key, value, space_->revision});
  return space_->revision;
}

Revision WriteTransaction::put(std::string_view key, std::string_view value) {
  const Revision revision = record(key, value);
  if (space_->tree.write(key, value, revision)) ++space_->keys;
  return revision;
}

void WriteTransaction::remove(std::string_view key) {
  record(key, std::nullopt);
  space_->tree.remove(key);
  --space_->keys;
}

void WriteTransaction::keep_receipt() {
  const auto& [key, value, revision] = changes_->back();
  const Receipt receipt{space_->timestamp, space_->height, ledger::sha256({value.value_or("")}),
                        std::string(key)};
  space_->tree.put({numbered_key(kReceiptPrefix, revision.value()), encode_receipt(receipt)});
  if (++space_->receipts > kReceiptsMax) space_->remove_oldest(kReceiptPrefix);
}

Revision WriteTransaction::skip_to(Revision revision) {
  return space_->revision = std::max(space_->revision, revision);
}

}  // namespace paxledger::kv
