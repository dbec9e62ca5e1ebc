#include "old_data/old_block.hpp"

#include <algorithm>
#include <utility>

#include "base/byte_reader.hpp"
#include "base/try.hpp"
#include "core/ledger/sha256.hpp"

namespace paxledger::old_data {
namespace {

constexpr std::size_t kOldHeaderBytes = 96;
constexpr std::size_t kOldBatchHeaderBytes = 24;
// Today's limits may rise; these may not.
constexpr std::size_t kOldKeyBytesMax = 4096;
constexpr std::size_t kOldValueBytesMax = std::size_t{1} << 20;

Error bad_block(const std::string& problem) {
  return {ErrorCode::damaged, "block: " + problem};
}

std::string encode_old_header(const ledger::BlockHeader& header) {
  std::string bytes;
  append_le(bytes, header.format_version);
  append_le(bytes, header.work_bits);
  append_le(bytes, std::uint8_t{0});
  append_le(bytes, header.op_count);
  append_le(bytes, header.height.value());
  append_le(bytes, header.proposal.timestamp.microseconds());
  append_le(bytes, header.nonce);
  bytes += header.previous.view();
  bytes += header.ops_root.view();
  return bytes;
}

// Checks the work, and sets the hash.
Result<ledger::Block> seal(ledger::Block block) {
  const ledger::BlockHeader& header = block.header;
  if (header.work_bits > ledger::kWorkBitsMax ||
      !ledger::has_work(header.ops_root, header.nonce, header.work_bits)) {
    return bad_block("the nonce does not do the work");
  }
  block.hash = ledger::tagged_sha256("paxledger/block/1", {encode_old_header(header)});
  return block;
}

}  // namespace

Result<ledger::Block> decode_old_block(const SharedBytes& bytes) {
  ByteReader in(bytes.view());
  ledger::BlockHeader header;
  header.format_version = in.number<std::uint16_t>();
  header.work_bits = in.number<std::uint8_t>();
  const auto reserved = in.number<std::uint8_t>();
  header.op_count = in.number<std::uint32_t>();
  header.height = in.id<Height>();
  header.proposal.timestamp = Timestamp(in.number<std::uint64_t>());
  header.nonce = in.number<std::uint64_t>();
  header.previous = in.digest();
  header.ops_root = in.digest();
  if (in.failed() || header.format_version != 1 || reserved != 0) {
    return bad_block("expected a header of format 1");
  }
  ASSIGN_OR_RETURN(commands, ledger::split_ops(in.rest(), header.op_count));
  if (ledger::ops_root(commands) != header.ops_root) {
    return bad_block("the commands do not match the root in the header");
  }
  return seal({header, {}, bytes.slice(kOldHeaderBytes)});
}

std::string encode_old_block(const ledger::Block& block) {
  return encode_old_header(block.header).append(block.ops.view());
}

std::vector<std::string_view> commands_of(const ledger::Block& block) {
  return *ledger::split_ops(block.ops.view(), block.header.op_count);
}

std::optional<kv::Layout> parse_old_command(std::string_view bytes) {
  using Kind = kv::CommandKind;
  ByteReader in(bytes);
  kv::Layout command;
  const auto version = in.number<std::uint8_t>();
  const Kind kind = command.kind = static_cast<Kind>(in.number<std::uint8_t>());
  const auto key_length = in.number<std::uint16_t>();
  const auto value_length = in.number<std::uint32_t>();
  command.session = in.id<SessionId>();
  command.sequence = in.id<Sequence>();
  command.acknowledged = in.id<Sequence>();
  command.argument = in.number<std::uint64_t>();
  command.key = in.bytes(key_length);
  command.value = in.bytes(value_length);
  const bool opens = kind == Kind::open_session;
  const bool is_valid =
      !in.failed() && in.empty() && version == 1 && kind >= Kind::open_session &&
      kind <= Kind::compare_and_put && key_length <= kOldKeyBytesMax &&
      value_length <= kOldValueBytesMax && command.session != SessionId(0) &&
      (opens ? command.sequence == Sequence(0) && command.acknowledged == Sequence(0)
             : command.acknowledged < command.sequence) &&
      command.key.empty() == (opens || kind == Kind::close_session) &&
      (command.value.empty() || kind == Kind::put || kind == Kind::compare_and_put) &&
      (command.argument == 0 || opens || kind == Kind::compare_and_put);
  return is_valid ? std::optional(command) : std::nullopt;
}

ledger::Block with_current_commands(ledger::Block block) {
  std::string ops;
  for (const std::string_view bytes : commands_of(block)) {
    const auto command = parse_old_command(bytes);
    // What was no command must not look like one, so it loses its bytes if it is one today.
    if (command) {
      append_sized(ops, kv::encode_layout(*command));
    } else {
      append_sized(ops, kv::parse_command(bytes) ? std::string() : std::string(bytes));
    }
  }
  block.ops = SharedBytes(std::move(ops));
  return block;
}

Result<void> OldHead::append(const ledger::Block& block) {
  const ledger::BlockHeader& header = block.header;
  if (header.height != height.next()) {
    return bad_block("expected height " + std::to_string(height.next().value()));
  }
  if (header.previous != hash) {
    return bad_block("links to " + header.previous.hex() + ", the block before has " + hash.hex());
  }
  if (header.proposal.timestamp < timestamp) return bad_block("older than the block before");
  *this = {header.height, block.hash, header.proposal.timestamp};
  return {};
}

Result<ledger::Block> OldHead::extend(const SharedBytes& batch) {
  ledger::Block block;
  ledger::BlockHeader& header = block.header;
  header = {.format_version = 1, .height = height.next(), .previous = hash};
  if (!batch.empty()) {
    ByteReader in(batch.view());
    const auto version = in.number<std::uint8_t>();
    header.work_bits = in.number<std::uint8_t>();
    const auto reserved = in.number<std::uint16_t>();
    header.op_count = in.number<std::uint32_t>();
    header.proposal.timestamp = Timestamp(in.number<std::uint64_t>());
    header.nonce = in.number<std::uint64_t>();
    if (in.failed() || version != 1 || reserved != 0) return bad_block("not a batch of format 1");
    block.ops = batch.slice(kOldBatchHeaderBytes);
  }
  header.proposal.timestamp = std::max(header.proposal.timestamp, timestamp);
  ASSIGN_OR_RETURN(commands, ledger::split_ops(block.ops.view(), header.op_count));
  header.ops_root = ledger::ops_root(commands);
  ASSIGN_OR_RETURN(sealed, seal(std::move(block)));
  RETURN_IF_ERROR(append(sealed));
  return sealed;
}

}  // namespace paxledger::old_data
