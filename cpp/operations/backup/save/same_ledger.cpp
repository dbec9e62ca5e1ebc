#include "operations/backup/save/same_ledger.hpp"

#include "client/history/block_reader.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::backup {

// The block decides before the keys do, since a secured cluster may begin again with its old keys.
bool is_same_ledger(const BackupSource& source, Height height, const Digest& head,
                    std::string_view note) {
  Digest found;
  const auto take = [&found](const ledger::Block& block, const client::Outcomes& /*outcomes*/) {
    found = block.hash;
    return Result<void>();
  };
  std::size_t shorter_chains = 0;
  for (const std::size_t endpoint : source.endpoints()) {
    const auto read =
        client::read_blocks(source.client(), {.endpoint = endpoint}, height, height, take);
    if (read) return found == head;
    if (read.error().code == ErrorCode::bad_request) ++shorter_chains;
  }
  if (2 * shorter_chains > source.endpoints().size()) return false;
  return !ledger::signers_of(note, source.keys(), 1).empty();
}

}  // namespace paxledger::backup
