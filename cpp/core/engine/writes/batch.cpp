#include "core/engine/writes/batch.hpp"

#include <string>

#include "base/try.hpp"
#include "core/ledger/block.hpp"

namespace paxledger::engine {

SharedBytes encode_batch(const ledger::Proposal& proposal, std::uint8_t work_bits,
                         const std::vector<SharedBytes>& commands) {
  std::size_t size = kBatchHeaderBytes;
  for (const auto& command : commands) size += sizeof(std::uint32_t) + command.size();

  std::uint64_t nonce = 0;
  if (work_bits > 0) {
    std::vector<std::string_view> views;
    views.reserve(commands.size());
    for (const auto& command : commands) views.push_back(command.view());
    nonce = ledger::find_work(ledger::ops_root(views), work_bits);
  }

  std::string bytes;
  bytes.reserve(size);
  append_le<std::uint8_t>(bytes, kBatchVersion);
  append_le<std::uint8_t>(bytes, work_bits);
  append_le<std::uint16_t>(bytes, 0);
  append_le<std::uint32_t>(bytes, static_cast<std::uint32_t>(commands.size()));
  append_le<std::uint64_t>(bytes, nonce);
  ledger::append_proposal(bytes, proposal);
  for (const auto& command : commands) {
    append_le<std::uint32_t>(bytes, static_cast<std::uint32_t>(command.size()));
    bytes += command.view();
  }
  return SharedBytes(std::move(bytes));
}

Result<Batch> decode_batch(const SharedBytes& bytes) {
  const std::string_view view = bytes.view();
  if (view.size() < kBatchHeaderBytes) {
    return Error{ErrorCode::damaged, "a batch is shorter than its header"};
  }
  if (read_le<std::uint8_t>(view, 0) != kBatchVersion || read_le<std::uint16_t>(view, 2) != 0) {
    return Error{ErrorCode::damaged, "a batch has an unknown version"};
  }
  Batch batch;
  batch.work_bits = read_le<std::uint8_t>(view, 1);
  if (batch.work_bits > ledger::kWorkBitsMax) {
    return Error{ErrorCode::damaged, "a batch asks for more work than is allowed"};
  }
  const auto op_count = read_le<std::uint32_t>(view, 4);
  batch.nonce = read_le<std::uint64_t>(view, 8);
  batch.proposal = ledger::read_proposal(view, 16);
  batch.ops = bytes.slice(kBatchHeaderBytes);
  ASSIGN_OR_RETURN(commands, ledger::split_ops(batch.ops.view(), op_count));
  batch.commands = std::move(commands);
  if (batch.work_bits > 0 &&
      !ledger::has_work(ledger::ops_root(batch.commands), batch.nonce, batch.work_bits)) {
    return Error{ErrorCode::damaged, "a batch lacks the proof of work that it states"};
  }
  return batch;
}

}  // namespace paxledger::engine
