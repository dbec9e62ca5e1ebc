#include "kv/command.hpp"

#include <array>

#include "base/invariant.hpp"
#include "kv/state_keys.hpp"

namespace paxledger::kv {
namespace {

// Where each field of a command starts; see the grammar in command.hpp.
constexpr std::size_t kVersionAt = 0;
constexpr std::size_t kKindAt = 1;
constexpr std::size_t kKeyLengthAt = 2;
constexpr std::size_t kValueLengthAt = 4;
constexpr std::size_t kSessionAt = 8;
constexpr std::size_t kSequenceAt = 16;
constexpr std::size_t kAcknowledgedAt = 24;
constexpr std::size_t kArgumentAt = 32;

constexpr unsigned kReceiptBit = 128;
constexpr std::uint64_t kRaisedRevisionMax = std::uint64_t{1} << 56;

Error bad(std::string what) {
  return {ErrorCode::bad_request, "command: " + std::move(what)};
}

struct Fields {
  std::string_view name;
  bool has_key;
  bool has_value;
  bool has_argument;
};
// In the order of CommandKind, which starts at 1.
constexpr std::array kFields = {
    Fields{"open_session", false, true, true},
    Fields{"close_session", false, false, false},
    Fields{"put", true, true, false},
    Fields{"remove", true, false, true},
    Fields{"read", true, false, false},
    Fields{"compare_and_put", true, true, true},
    Fields{"change_members", false, true, true},
    Fields{"begin_checkpoint", false, false, false},
    Fields{"checkpoint", false, true, false},
    Fields{"raise_revision", false, false, true},
};

const Fields& fields_of(CommandKind kind) {
  return kFields[static_cast<std::size_t>(kind) - 1];
}

// Unused fields must be empty: each command has one encoding.
Result<void> check_fields(const Command& command) {
  if (command.session == SessionId(0)) return bad("session must not be 0");
  if (command.kind == CommandKind::open_session || is_leader_command(command.kind)) {
    if (command.sequence != Sequence(0) || command.acknowledged != Sequence(0)) {
      return bad("sequence and acknowledged of " + std::string(to_string(command.kind)) +
                 " must be 0");
    }
  } else {
    if (command.sequence == Sequence(0)) return bad("sequence must be at least 1");
    if (command.acknowledged >= command.sequence) {
      return bad("acknowledged must be below sequence");
    }
  }
  const Fields& fields = fields_of(command.kind);
  if (fields.has_key && command.key.empty()) return bad("key must not be empty");
  if (!fields.has_key && !command.key.empty()) return bad("unexpected key");
  if (!fields.has_value && !command.value.empty()) return bad("unexpected value");
  if (command.kind == CommandKind::open_session && command.value.size() > kOwnerBytesMax) {
    return bad("the owner of a session has at most 64 bytes");
  }
  if (!fields.has_argument && command.argument != 0) return bad("unexpected argument");
  if (command.receipt && !(fields.has_key && fields.has_value))
    return bad("only a put has a receipt");
  if (command.key.starts_with(kStatePrefix)) return bad("this key is reserved for the nodes");
  if (command.kind == CommandKind::raise_revision && command.argument > kRaisedRevisionMax) {
    return bad("revision must be at most 2^56");
  }
  return {};
}

}  // namespace

std::string encode_command(const Command& command) {
  invariant(command.key.size() <= UINT16_MAX && command.value.size() <= UINT32_MAX,
            "a command's key and value fit their length fields");
  std::string bytes;
  bytes.reserve(kCommandHeaderBytes + command.key.size() + command.value.size());
  append_le(bytes, kCommandVersion);
  const unsigned flags = command.receipt ? kReceiptBit : 0;
  append_le(bytes, static_cast<std::uint8_t>(static_cast<unsigned>(command.kind) | flags));
  append_le(bytes, static_cast<std::uint16_t>(command.key.size()));
  append_le(bytes, static_cast<std::uint32_t>(command.value.size()));
  append_le(bytes, command.session.value());
  append_le(bytes, command.sequence.value());
  append_le(bytes, command.acknowledged.value());
  append_le(bytes, command.argument);
  bytes += command.key;
  bytes += command.value;
  return bytes;
}

Command fields_of_command(std::string_view bytes) {
  const unsigned kind_byte = read_le<std::uint8_t>(bytes, kKindAt);
  const std::size_t key_length = read_le<std::uint16_t>(bytes, kKeyLengthAt);
  Command command;
  command.kind = static_cast<CommandKind>(kind_byte & ~kReceiptBit);
  command.receipt = (kind_byte & kReceiptBit) != 0;
  command.session = SessionId(read_le<std::uint64_t>(bytes, kSessionAt));
  command.sequence = Sequence(read_le<std::uint64_t>(bytes, kSequenceAt));
  command.acknowledged = Sequence(read_le<std::uint64_t>(bytes, kAcknowledgedAt));
  command.argument = read_le<std::uint64_t>(bytes, kArgumentAt);
  command.key = bytes.substr(kCommandHeaderBytes, key_length);
  command.value = bytes.substr(kCommandHeaderBytes + key_length);
  return command;
}

Result<Command> parse_command(std::string_view bytes) {
  if (bytes.size() < kCommandHeaderBytes) {
    return bad(std::to_string(bytes.size()) + " bytes, expected at least " +
               std::to_string(kCommandHeaderBytes));
  }
  const auto version = read_le<std::uint8_t>(bytes, kVersionAt);
  if (version != kCommandVersion) {
    return bad("version " + std::to_string(version) + ", expected " +
               std::to_string(kCommandVersion));
  }
  const unsigned kind_byte = read_le<std::uint8_t>(bytes, kKindAt);
  const unsigned kind = kind_byte & ~kReceiptBit;
  if (kind == 0 || kind > kFields.size()) return bad("unknown kind " + std::to_string(kind_byte));
  const std::size_t key_length = read_le<std::uint16_t>(bytes, kKeyLengthAt);
  const std::size_t value_length = read_le<std::uint32_t>(bytes, kValueLengthAt);
  if (bytes.size() != kCommandHeaderBytes + key_length + value_length) {
    return bad(std::to_string(bytes.size()) + " bytes, its lengths say " +
               std::to_string(kCommandHeaderBytes + key_length + value_length));
  }
  if (key_length > kKeyBytesMax) {
    return Error{ErrorCode::too_large, "key of " + std::to_string(key_length) + " bytes, at most " +
                                           std::to_string(kKeyBytesMax)};
  }
  if (value_length > kValueBytesMax) {
    return Error{ErrorCode::too_large, "value of " + std::to_string(value_length) +
                                           " bytes, at most " + std::to_string(kValueBytesMax)};
  }
  const Command command = fields_of_command(bytes);
  const auto fields = check_fields(command);
  if (!fields) return fields.error();
  return command;
}

SharedBytes leader_command(CommandKind kind, std::string_view value, std::uint64_t argument) {
  // No client draws this number for a session.
  constexpr SessionId kNoSession{UINT64_MAX};
  return SharedBytes(
      encode_command({.kind = kind, .session = kNoSession, .argument = argument, .value = value}));
}

bool has_kind(std::string_view bytes, CommandKind kind) {
  return bytes.size() > kKindAt && bytes[kKindAt] == static_cast<char>(kind);
}

SharedBytes encode_session_id(SessionId id) {
  std::string bytes;
  append_le(bytes, id.value());
  return SharedBytes(std::move(bytes));
}

SessionId decode_session_id(std::string_view bytes) {
  return bytes.size() == sizeof(std::uint64_t) ? SessionId(read_le<std::uint64_t>(bytes, 0))
                                               : SessionId(0);
}

std::string_view to_string(CommandKind kind) {
  return fields_of(kind).name;
}

}  // namespace paxledger::kv
