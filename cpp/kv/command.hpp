// Commands of clients, and their encoding.
//
// The nodes agree on these bytes and hash them into blocks, so each command has exactly one
// encoding:
//
//   command      := version:u8 kind:u8 key_length:u16 value_length:u32
//                   session:u64 sequence:u64 acknowledged:u64 argument:u64
//                   key:bytes[key_length] value:bytes[value_length]
//   version      := 2
//   kind         := 1 open_session | 2 close_session | 3 put | 4 remove | 5 read
//                 | 6 compare_and_put | 7 change_members | 8 begin_checkpoint | 9 checkpoint
//                 | 10 raise_revision; 128 is added to 3 or 6 for a receipt
//
// All integers are little-endian. Nothing follows the value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kKeyBytesMax = 4096;
inline constexpr std::size_t kValueBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kCommandHeaderBytes = 40;
inline constexpr std::uint8_t kCommandVersion = 2;

// How long a session may stay silent, in milliseconds of cluster time.
inline constexpr std::uint64_t kSessionMillisecondsMin = 1'000;
inline constexpr std::uint64_t kSessionMillisecondsMax = 24ull * 60 * 60 * 1000;
// How many results a session keeps until the client acknowledges them.
inline constexpr std::uint64_t kSessionWindow = 4096;
// How many results all sessions keep together. One more ends a session that keeps more than
// kResultsLight; the assertion below shows that there is one.
inline constexpr std::size_t kResultsMax = std::size_t{1} << 22;
inline constexpr std::size_t kResultsLight = 32;
inline constexpr std::size_t kOwnerBytesMax = 64;
// How many sessions are open at once; one more ends another.
inline constexpr std::size_t kSessionsMax = 100'000;
static_assert(kResultsMax > kSessionsMax * kResultsLight + kSessionWindow);

enum class CommandKind : std::uint8_t {
  open_session = 1,      // argument: milliseconds until a silent session expires. value: the public
                         // key of the user who alone may use it; empty without keys. Every copy
                         // opens a session of its own; the result's value is its id, as 8 bytes.
  close_session = 2,     // the session takes no command any more. Idempotent.
  put = 3,               // key := value
  remove = 4,            // removes key, if its revision equals argument or argument is 0;
                         // `not found` if it is not there
  read = 5,              // reads key through the log, leaving a block behind (an audited read)
  compare_and_put = 6,   // put if the key's revision equals argument; 0: if the key is not there
  change_members = 7,    // changes the voters (engine/membership_change.hpp)
  begin_checkpoint = 8,  // the state after this block is hashed (engine/checkpoints.hpp)
  checkpoint = 9,        // value: what a majority signed (ledger/checkpoint.hpp)
  raise_revision = 10,   // later changes get revisions above argument; for restoring a backup
};

// A parsed command. key and value are views into the bytes that it was parsed from.
struct Command {
  CommandKind kind = CommandKind::put;
  SessionId session;      // without a session: a random number that tells the answer from others
  Sequence sequence;      // position in the session, from 1; 0 without a session
  Sequence acknowledged;  // the client has seen the results of all commands up to here
  std::uint64_t argument = 0;
  std::string_view key;
  std::string_view value;
  bool receipt = false;  // of a put: record it for a proof (kv/state_keys.hpp)
};

[[nodiscard]] std::string encode_command(const Command& command);

// Errors: bad_request (malformed, unknown version or kind, empty key, a key where none belongs,
// no session, sequence 0, acknowledged >= sequence), too_large (key or value over its limit).
[[nodiscard]] Result<Command> parse_command(std::string_view bytes);
// The same without the checks. Precondition: parse_command() accepts the bytes.
[[nodiscard]] Command fields_of_command(std::string_view bytes);

// Only the leader writes these commands. They have no session.
[[nodiscard]] constexpr bool is_leader_command(CommandKind kind) {
  return kind == CommandKind::change_members || kind == CommandKind::begin_checkpoint ||
         kind == CommandKind::checkpoint;
}
[[nodiscard]] SharedBytes leader_command(CommandKind kind, std::string_view value = {},
                                         std::uint64_t argument = 0);

// Whether a well-formed command is of this kind.
[[nodiscard]] bool has_kind(std::string_view bytes, CommandKind kind);

// The id of a new session, as the result of open_session holds it: 8 bytes, little-endian.
[[nodiscard]] SharedBytes encode_session_id(SessionId id);
// 0 if the bytes are not an id.
[[nodiscard]] SessionId decode_session_id(std::string_view bytes);

[[nodiscard]] std::string_view to_string(CommandKind kind);

// Sessions keep only `code` and `revision` of a result. Results with a value are not kept: if a
// `read` or `open_session` is repeated, it runs again.
struct CommandResult {
  ErrorCode code = ErrorCode::ok;
  Revision revision;  // of the key after the command, where it has one
  SharedBytes value;  // of `read`: the value; of `open_session`: the id

  bool operator==(const CommandResult&) const = default;
};

}  // namespace paxledger::kv
